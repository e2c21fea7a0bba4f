#!/usr/bin/env bash
# Install the oldest and the newest ansible-core that the plugin "ansible" is tested with. The oldest
# is the version in Debian 12. The project's own environment has a third version, between the two.
# Also download what Ansible's apt modules need on a machine of the "debian13" lab.
set -euo pipefail
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/ansible
fingerprint=$(sha256sum <"$0")
[ "$(cat "$lab/.ready" 2>/dev/null)" != "$fingerprint" ] || exit 0

# install_ansible FOLDER PYTHON_VERSION REQUIREMENT...
install_ansible() {
    micromamba create -q -y -p "$lab/$1" -c conda-forge "python=$2"
    uv pip install --quiet --no-config --python "$lab/$1/bin/python" "${@:3}"
}

# Download packages of Debian 13 into $lab/debs, using the host's mirror and proxy settings.
download_packages() (
    # shellcheck disable=SC2016 # apt replaces this field
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    state=$lab/apt
    mkdir -p "$state/lists/partial" "$lab/debs"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" \
        >"$state/sources.list"
    options=(
        -qq -o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=-
        -o "Dir::State::Lists=$state/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$state"
        -o Acquire::Languages=none -o Acquire::Retries=3 -o APT::Sandbox::User=root
    )
    cd "$lab/debs"
    apt-get "${options[@]}" update
    apt-get "${options[@]}" download "$@"
    rm -rf "$state"
)

rm -rf "$lab"
install_ansible oldest 3.11 ansible-core==2.14.18 jinja2==3.1.2
install_ansible newest 3.13 ansible-core==2.22.1
download_packages python3-apt python-apt-common distro-info-data
echo "$fingerprint" >"$lab/.ready"
