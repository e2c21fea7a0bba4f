#!/usr/bin/env bash
# Install Biome from conda-forge, with which .ci/static lints the JavaScript.
set -euo pipefail
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/biome
package=biome=2.4
[ "$(cat "$lab/.ready" 2>/dev/null)" != "$package" ] || exit 0

rm -rf "$lab"
micromamba create -q -y -p "$lab" -c conda-forge "$package"
echo "$package" >"$lab/.ready"
