"""Find out whether an overlay in memory will discard a change at the next boot."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from preflight.interfaces.target import Machine

DETECT = r"""
# A container's root is an overlay too, but keeps its changes, as does overlayroot on a disk.
[ -d /media/root-rw ] && grep -q '^[^ ]* /media/root-rw tmpfs ' /proc/mounts &&
  pf_add overlay_root yes
read -r pf_value </proc/cmdline && case " $pf_value " in
  *" boot=overlay "* | *" systemd.volatile=overlay "*) pf_add overlay_root yes ;;
esac
"""
"""Calls the shell function ``pf_add`` if the root file system is such an overlay."""

# Prints the position of each argument that is on the root file system, or would be created there.
_ON_ROOT = r"""
[ -n "$overlay" ] || exit 0
index=0
for path; do
  while [ ! -e "$path" ]; do path=$(dirname "$path"); done
  case $(df -P "$path") in *"% /") echo "$index" ;; esac
  index=$((index + 1))
done
"""
_TEMPORARY = ("/tmp/", "/var/tmp/")


async def paths_on_overlay(machine: Machine, paths: Sequence[str]) -> list[str]:
    """Return the paths that the overlay covers, except those that are meant to be temporary."""
    paths = [path for path in paths if path.startswith("/") and not path.startswith(_TEMPORARY)]
    preamble = f"set -- {shlex.join(paths)}\noverlay=\npf_add() {{ overlay=yes; }}"
    result = await machine.exec(preamble + DETECT + _ON_ROOT)
    return [paths[int(index)] for index in result.text.split() if index.isdigit()]
