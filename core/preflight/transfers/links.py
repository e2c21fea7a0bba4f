"""Read and create the symbolic links in a folder of a POSIX target."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Mapping
from shlex import quote

from preflight.interfaces.module import TaskContext
from preflight.module_support.params import quote_path
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import expect
from preflight.transfers.folders import batches
from preflight.transfers.posix import PROLOGUE
from preflight.transfers.tree import Tree

# Moving the link into the parent folder renames it over the old one. Naming the old link instead
# would move it into the folder that the link points to. The mv of uutils 0.0.30 refuses a link that
# dangles, as a relative one does in the temporary folder; Perl then renames it.
_REPLACE_LINK = r"""
replace_link() {
  temporary=${2%/*}/.preflight-link-$$
  new=$temporary/${2##*/}
  (umask 077; mkdir "$temporary") || exit
  ln -s -- "$1" "$new" &&
    { [ -z "$owner$group" ] || chown -h -- "$owner${group:+:$group}" "$new"; } &&
    { mv -f "$new" "${2%/*}/" || perl -e 'rename shift, shift or exit 1' -- "$new" "$2" 2>&-; }
  code=$?
  rm -rf "$temporary"
  [ $code = 0 ] || exit 1
}
"""

# A link that replaces nothing and needs no owner appears atomically, with one process.
PUT_LINK = (
    _REPLACE_LINK
    + r"""
put_link() {
  if [ -n "$owner$group" ] || [ -e "$2" ] || [ -L "$2" ]; then replace_link "$@"
  else ln -sn -- "$1" "$2" || exit 1; fi
}
"""
)
"""Defines the atomic ``put_link TO PATH``, which reads ``$owner`` and ``$group``."""

# Only GNU's readlink reads many links in one process.
_READ_LINKS = r"""
if readlink -z "$1" >/dev/null 2>&1; then readlink -z "$@"
else for name; do readlink -n "$name" || exit; printf '\000'; done; fi
"""


async def fill_links(tree: Tree, names: Iterable[str], ctx: TaskContext) -> None:
    """Fill in where each of the named entries leads, if it is a link."""
    if not tree.has_links:
        return
    links = [name for name in names if name in tree.entries and tree.entries[name].kind == "link"]
    for batch in batches(links):
        paths = " ".join(map(quote_path, batch))
        result = await ctx.exec(f"cd {quote(tree.root)} || exit; set -- {paths}{_READ_LINKS}")
        expect(result, f"cannot read the links in {tree.root}")
        for name, link in zip(batch, result.text.split("\0"), strict=False):
            tree.entries[name].link = link


async def create_links(
    root: str, links: Mapping[str, str], permissions: Permissions, ctx: TaskContext
) -> None:
    """Create or replace links, given by their names in ``root``."""
    owner = f"owner={permissions.owner or ''} group={permissions.group or ''}"
    lines = [PROLOGUE, PUT_LINK, owner]
    for name, link in links.items():
        folder, base = posixpath.split(posixpath.join(root, name))
        lines.append(f"enter {quote(folder)}; put_link {quote(link)} {quote(f'./{base}')}")
    expect(await ctx.exec("\n".join(lines)), f"cannot create the links in {root}")
