"""The atomic replacement, for a module that computes a system file in its own shell script."""

from preflight.scripting.posix import REPLACE, RESOLVE

REPLACE_FILE = f"""
replace_file() (
P=$1 M=$2 T=.preflight-$$.tmp
shift 2
{RESOLVE}
trap 'rm -f -- "$temporary"' EXIT
rm -f -- "$temporary" && (umask 077; set -C; "$@" >"$temporary") || exit
{REPLACE}
)
"""
"""Defines ``replace_file PATH MODE COMMAND...``, which gives a file the output of a command.

It is the script with which the transports write a file: it follows links, keeps the owner and the
ACL, flushes, and copes with a bind mount. With an empty ``MODE``, the file keeps its mode.
"""
