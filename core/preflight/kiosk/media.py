"""Name the files of a kiosk's ``media_folder`` that its player will not show.

Some formats are known by their suffix. The target's own mpv judges the other new files.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import PurePosixPath
from shlex import quote

from preflight.action_rules import Folder, FolderRules, RunScript, Use
from preflight.kiosk.inputs import is_present
from preflight.warnings import NamedWarning, Warn

_FORMATS = {
    "export each page as PNG or JPEG": ".pdf .doc .docx .odt .odg .pub .pages .xls .xlsx .ods",
    "export the slides as PNG or MP4": ".ppt .pptx .pps .ppsx .odp .key",
    "export as JPEG": ".heic .heif",
}
_ADVICE = {suffix: advice for advice, suffixes in _FORMATS.items() for suffix in suffixes.split()}
_NO_PICTURE = "damaged, or no film or picture: copy it again, or export as MP4, JPEG or PNG"
_SOUND = re.compile(r"\.(aac|ac3|aiff|dts|eac3|flac|m4a|mka|mp3|oga|ogg|opus|wav|wma)")
_NOT_FOR_SHOWING = re.compile(
    r"""
    \..* | .*thumbs\.db | .*\.thm | @eaDir | [#@]recycle  # player.sh leaves these out
    | .*\.(srt|vtt|ass|ssa|sub|idx|sup|smi|lrc|sbv|scc|ttml|dfxp|stl)  # subtitles
    | .*\.(txt|md|nfo|rtf|csv|json|xml|log) | README | LICEN[CS]E  # notes
    | .*\.(md5|sha1|sha256|sha512|sfv|mhl) | (MD5|SHA\d+)SUMS  # checksums
    | desktop\.ini | Icon\r | ~\$.* | .*\.(aae|xmp) | .*Zone\.Identifier  # the systems' own
    | \$RECYCLE\.BIN | System\ Volume\ Information
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)


def _source(kiosk: Use) -> str:
    given = kiosk.given.get("media_folder")
    return str(given.value or "") if is_present(kiosk) and given and given.is_known else ""


def _judge_names(folder: Folder) -> list[NamedWarning]:
    """Warn of the files whose format never plays."""
    by_advice: dict[str, list[str]] = {}
    for name in filter(_is_for_showing, folder.names):
        if advice := _ADVICE.get(_suffix(name)):
            by_advice.setdefault(advice, []).append(name)
    return [_warning(folder, by_advice)] if by_advice else []


async def _try_files(
    folder: Folder, staged: Mapping[str, str], run: RunScript
) -> list[NamedWarning]:
    """Warn of the staged files in which mpv finds no picture."""
    from importlib.resources import files  # slow import

    names = [name for name in staged if _is_for_showing(name) and _suffix(name) not in _ADVICE]
    if not names:
        return []
    script = files(__package__ or "").joinpath("try_media.sh").read_text("utf-8")
    for number, name in enumerate(names):
        script += f"try {number} {quote(staged[name])} {quote(_suffix(name))}\n"
    numbers = re.findall(r"(?m)^unplayable (\d+)$", await run(script))
    unplayable = _without_sound_tracks([names[int(number)] for number in numbers], folder)
    return [_warning(folder, {_NO_PICTURE: unplayable})] if unplayable else []


def _without_sound_tracks(names: Iterable[str], folder: Folder) -> list[str]:
    """mpv's ``--audio-file-auto`` plays ``tour.mp3`` or ``tour.de.mp3`` with ``tour.mp4``."""
    films = {_stem(name) for name in folder.names if _is_for_showing(name) and not _is_sound(name)}
    return [
        name
        for name in names
        if not _is_sound(name) or films.isdisjoint((_stem(name), _stem(_stem(name))))
    ]


def _is_sound(name: str) -> bool:
    return bool(_SOUND.fullmatch(_suffix(name)))


def _stem(name: str) -> str:
    return name.lower().removesuffix(_suffix(name))


def _is_for_showing(name: str) -> bool:
    return not any(map(_NOT_FOR_SHOWING.fullmatch, name.split("/")))


def _suffix(name: str) -> str:
    return PurePosixPath(name).suffix.lower()


def _warning(folder: Folder, by_advice: Mapping[str, list[str]]) -> NamedWarning:
    groups = (f"{', '.join(map(repr, sorted(names)))} ({fix})" for fix, names in by_advice.items())
    return Warn.MEDIA_UNPLAYABLE.saying(
        f"the player cannot show these files, so replace them or take them out of {folder.source}: "
        + "; ".join(sorted(groups))
    )


RULES = FolderRules(_source, judge_names=_judge_names, try_files=_try_files)
