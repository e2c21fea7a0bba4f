"""Name the files of a kiosk's ``media_folder`` that its player will not show.

Some formats are known by their suffix. The target's own mpv judges the other new files.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from importlib.resources import files
from pathlib import PurePosixPath
from shlex import quote

from preflight.interfaces.module import TaskContext
from preflight.transfers.tree import Tree
from preflight.warnings import NamedWarning, Warn

MEDIA_DEST = "/var/lib/preflight-kiosk/media"

_FORMATS = {
    "export each page as PNG or JPEG": ".pdf .doc .docx .odt .odg .pub .pages .xls .xlsx .ods",
    "export the slides as PNG or MP4": ".ppt .pptx .pps .ppsx .odp .key",
    "export as JPEG": ".heic .heif",
}
_ADVICE = {suffix: advice for advice, suffixes in _FORMATS.items() for suffix in suffixes.split()}
_NO_PICTURE = "damaged, or no film or picture: copy it again, or export as MP4, JPEG or PNG"
_NOT_FOR_SHOWING = re.compile(
    r"""
    \..* | .*thumbs\.db | .*\.thm | @eaDir  # player.sh leaves these out
    | .*\.(srt|vtt|ass|ssa|sub|idx|sup|smi|lrc)  # subtitles
    | .*\.(txt|md|nfo) | README | LICEN[CS]E  # notes
    | desktop\.ini | Icon\r | ~\$.* | .*\.(aae|xmp) | .*Zone\.Identifier  # the systems' own
    | \$RECYCLE\.BIN | System\ Volume\ Information
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)


def format_warning(folder: str, names: Iterable[str]) -> NamedWarning | None:
    """Return the warning about those files whose format never plays."""
    by_advice: dict[str, list[str]] = {}
    for name in filter(_is_for_showing, names):
        if advice := _ADVICE.get(_suffix(name)):
            by_advice.setdefault(advice, []).append(name)
    return _warning(folder, by_advice) if by_advice else None


async def try_new_files(
    folder: str, moves: Mapping[str, str], staged: Tree, ctx: TaskContext
) -> None:
    """Warn of the staged files in which mpv finds no picture. Raise if that is an error."""
    names = [name for name in moves if _is_for_showing(name) and _suffix(name) not in _ADVICE]
    if not names:
        return
    script = files(__package__ or "").joinpath("try_media.sh").read_text("utf-8")
    for number, name in enumerate(names):
        path = f"{staged.root}/{staged.place_of(moves[name])}"
        script += f"try {number} {quote(path)} {quote(_suffix(name))}\n"
    numbers = re.findall(r"(?m)^unplayable (\d+)$", (await ctx.exec(script)).text)
    if numbers:
        ctx.warn(_warning(folder, {_NO_PICTURE: [names[int(number)] for number in numbers]}))
    if error := ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index):
        raise error


def _is_for_showing(name: str) -> bool:
    return not any(map(_NOT_FOR_SHOWING.fullmatch, name.split("/")))


def _suffix(name: str) -> str:
    return PurePosixPath(name).suffix.lower()


def _warning(folder: str, by_advice: Mapping[str, list[str]]) -> NamedWarning:
    groups = (f"{', '.join(map(repr, sorted(names)))} ({fix})" for fix, names in by_advice.items())
    return Warn.MEDIA_UNPLAYABLE.saying(
        f"the player cannot show these files, so replace them or take them out of {folder}: "
        + "; ".join(sorted(groups))
    )
