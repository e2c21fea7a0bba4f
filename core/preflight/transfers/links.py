"""Read and create the symbolic links in a folder of a POSIX target."""

from __future__ import annotations

from collections.abc import Iterable
from shlex import quote

from preflight.interfaces.module import TaskContext
from preflight.module_support.params import quote_path
from preflight.module_support.script_output import expect
from preflight.transfers.folders import batches
from preflight.transfers.tree import Tree

# A link that replaces nothing and needs no owner appears atomically, with one process. The others
# are made in a temporary folder, and their paths there replace the function's arguments.
#
# Moving a link into the parent folder renames it over the old one. Naming the old link instead
# would move it into the folder that the link points to. The mv of uutils 0.0.30 refuses a link that
# dangles, as a relative one does in the temporary folder; Perl then renames it.
PUT_LINKS = r"""
put_links() {
  link_folder=$1 link_temporary=
  shift
  make_links "$@"
  code=$?
  [ -z "$link_temporary" ] || rm -rf "$link_temporary"
  [ $code = 0 ] || exit 1
}
make_links() {
  links_left=$(($# / 2))
  while [ $((links_left -= 1)) -ge 0 ]; do
    if [ -z "$owner$group" ] && [ ! -e "$link_folder/$2" ] && [ ! -L "$link_folder/$2" ]; then
      ln -sn -- "$1" "$link_folder/$2" || return
    else
      [ -n "$link_temporary" ] || (umask 077; mkdir "$link_folder/.preflight-link-$$") || return
      link_temporary=$link_folder/.preflight-link-$$
      ln -s -- "$1" "$link_temporary/$2" || return
      set -- "$@" "$link_temporary/$2"
    fi
    shift 2
  done
  [ $# != 0 ] || return 0
  [ -z "$owner$group" ] || chown -h -- "$owner${group:+:$group}" "$@" || return
  mv -f "$@" "$link_folder/" || for new; do
    [ ! -L "$new" ] ||
      perl -e 'rename shift, shift or exit 1' -- "$new" "$link_folder/${new##*/}" 2>&- || return
  done
}
"""
"""Defines ``put_links FOLDER TO NAME [TO NAME]...``, which puts each link in place atomically.

It reads ``$owner`` and ``$group``, and exits if it fails.
"""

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
