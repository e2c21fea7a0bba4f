"""Name the files of a kiosk's ``media_folder`` that its player will not show.

Some formats are known by their suffix. The target's own mpv or poppler judges the other new files.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import accumulate
from pathlib import PurePosixPath
from shlex import quote

from preflight.action_rules import FileTrial, Folder, FolderRules, RunScript, Use
from preflight.kiosk.inputs import is_present
from preflight.kiosk.places import media_places
from preflight.kiosk.slide_names import has_dates_or_times, read_brackets
from preflight.system.listing import first_few
from preflight.system.patterns import lazy_pattern
from preflight.warnings import NamedWarning, Warn

DEST = "/var/lib/preflight-kiosk/media"
_EXPORT_PAGES, _EXPORT_SLIDES = "export each page as PNG or JPEG", "export the slides as PNG or MP4"
_FORMATS = {
    "export each page as PNG or JPEG, or set slideshow: true": ".pdf",
    _EXPORT_PAGES: ".doc .docx .odt .odg .pub .pages .xls .xlsx .ods",
    _EXPORT_SLIDES: ".ppt .pptx .pps .ppsx .odp .key",
    "export as JPEG": ".heic .heif",
    "only a shortcut: put the file itself there, or a screenshot of the page": (
        ".url .lnk .website .webloc .desktop"
    ),
}
_ADVICE = {suffix: advice for advice, suffixes in _FORMATS.items() for suffix in suffixes.split()}
_VERDICTS = {  # of try_media.sh
    "unplayable": "damaged, or not a video or image: copy it again, or export as MP4, JPEG or PNG",
    "bad-pdf": "damaged or locked: copy it again, or export it without a password",
    "long-pdf": "over 100 pages: split it",
    "no-poppler": "a PDF needs the package poppler-utils: install that on the machine",
}
_OTHER_FORMAT = (
    "not a video or image that the player can open: unpack it if it is an archive such as a zip "
    "file, or export as MP4, JPEG or PNG"
)
_DATES_OR_TIMES = (
    "the range in its square brackets could be dates or times: add the year, as in "
    "[01.03.2027-14.03.2027], or am and pm, as in [10.05am-12.10pm]"
)
_VIDEO_OR_IMAGE = lazy_pattern(
    r"\.(avi|flv|m2ts|m4v|mkv|mov|mp4|mpe?g|mts|mxf|ogv|ts|webm|wmv|bmp|gif|jpe?g|png|tiff?|webp)"
)
# player.sh leaves out these files, and these folders with all that is in them.
_LEFT_OUT = lazy_pattern(
    r"\..*|.*thumbs\.db|.*\.thm|@eaDir|[#@]recycle|\$RECYCLE\.BIN|System Volume Information",
    re.IGNORECASE | re.DOTALL,
)
# slide_names.lua has these two lists too. They hold for a file's own name, and not for a folder's.
_SOUND = lazy_pattern(r"\.(aac|ac3|aiff|dts|eac3|flac|m4a|mka|mp3|oga|ogg|opus|wav|wma)")
_NOT_FOR_SHOWING = lazy_pattern(
    r"""
    .*\.(srt|vtt|ass|ssa|sub|idx|sup|smi|lrc|sbv|scc|ttml|dfxp|stl)  # subtitles
    | .*\.(txt|md|nfo|rtf|csv|json|xml|log) | README | LICEN[CS]E  # notes
    | .*\.(md5|sha1|sha256|sha512|sfv|mhl) | (MD5|SHA\d+)SUMS  # checksums
    | desktop\.ini | Icon\r | ~\$.* | .*\.(aae|xmp) | .*Zone\.Identifier  # the systems' own
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)


def _source(kiosk: Use) -> object:
    given = kiosk.given.get("media_folder")
    return given.value if is_present(kiosk) and given and given.is_known else ""


def _judge_names(folder: Folder) -> Iterator[NamedWarning]:
    """Warn of the files whose format never plays, and of brackets that the player does not read."""
    if advice := _wrong_formats(folder):
        yield _warning(folder, advice)
    yield from _judge_brackets(folder, filter(_is_for_showing, folder.names))


def _wrong_formats(folder: Folder) -> dict[str, str]:
    names = filter(_is_for_showing, folder.names)
    return {name: advice for name in names if (advice := _format_advice(name, folder))}


def _judge_brackets(folder: Folder, names: Iterable[str]) -> Iterator[NamedWarning]:
    """A subfolder's brackets are named once, and not with each of its files."""
    unreadable, dated = list[str](), list[str]()
    paths = {path for name in names for path in accumulate(name.split("/"), posixpath.join)}
    for path in sorted(paths):
        try:
            parts = dict(read_brackets(name := posixpath.basename(path)))
            # Without a slideshow, a bare date is just a label, as in "Concert [2019-05-04].mp4".
            if parts.keys() & {"from", "until"} and re.search(r"(?i)\[[^]]*(from|until)", name):
                dated.append(repr(path))
        except ValueError as error:
            unreadable.append(f"{path!r} ({error})")
    if unreadable and "slideshow" in folder.switched_on:
        yield Warn.SLIDE_RULE_UNREAD.saying(
            f"in {folder.source}, these stay off the screen until you correct or remove the "
            f"square brackets in their names: {'; '.join(unreadable)}"
        )
    if dated and "slideshow" not in folder.switched_on:
        yield Warn.SLIDE_RULE_UNREAD.saying(
            f"in {folder.source}, the player ignores the dates of {first_few(dated)}: "
            "to show them only on those dates, set slideshow: true"
        )


def _format_advice(name: str, folder: Folder) -> str:
    advice = _ADVICE.get(_suffix(name), "")
    if "slideshow" not in folder.switched_on:  # only a slideshow plays PDFs
        return advice
    if advice in (_EXPORT_PAGES, _EXPORT_SLIDES):
        return f"save it as PDF, or {advice}"
    if advice and _suffix(name) != ".pdf":
        return advice
    return _DATES_OR_TIMES if any(map(has_dates_or_times, name.split("/"))) else ""


def _candidates(folder: Folder) -> list[str]:
    names = (name for name in folder.names if _is_for_showing(name))
    return _without_sound_tracks((n for n in names if not _format_advice(n, folder)), folder)


async def _try_files(staged: Mapping[str, str], run: RunScript) -> dict[str, str]:
    """Return the verdict on each staged file in which the target finds no picture."""
    from importlib.resources import files  # slow import

    names = list(staged)
    script = files(__package__ or "").joinpath("try_media.sh").read_text("utf-8")
    for number, name in enumerate(names):
        script += f"try {number} {quote(staged[name])} {quote(_suffix(name))}\n"
    found = re.findall(rf"(?m)^({'|'.join(_VERDICTS)}) (\d+)$", await run(script))
    return {names[int(number)]: verdict for verdict, number in found}


def _explain(name: str, verdict: str) -> str:
    """Suggest damage only if the file's format usually plays, since any other may be intact."""
    usually_plays = _VIDEO_OR_IMAGE.fullmatch(_suffix(name)) or _is_sound(name)
    if verdict == "unplayable" and not usually_plays:
        return _OTHER_FORMAT
    return _VERDICTS[verdict]


async def _lapsed(verdicts: Collection[str], run: RunScript) -> list[str]:
    """A PDF gets another trial once the machine can draw it."""
    has_poppler = "no-poppler" in verdicts and await run("command -v pdfinfo")
    return ["no-poppler"] if has_poppler else []


def slides_in(folder: Folder) -> dict[str, str]:
    """Return the files that are meant to show, each with the advice if its format never plays."""
    names = _without_sound_tracks(filter(_is_for_showing, folder.names), folder)
    if "slideshow" in folder.switched_on:
        names = [name for name in names if not _is_sound(name)]
    return {name: _format_advice(name, folder) for name in names}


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
    parts = name.split("/")
    return not any(map(_LEFT_OUT.fullmatch, parts)) and not _NOT_FOR_SHOWING.fullmatch(parts[-1])


def _suffix(name: str) -> str:
    return PurePosixPath(name).suffix.lower()


def _warning(folder: Folder, advice: Mapping[str, str]) -> NamedWarning:
    by_advice: dict[str, list[str]] = {}
    for name, fix in advice.items():
        by_advice.setdefault(fix, []).append(name)
    groups = (f"{', '.join(map(repr, sorted(names)))} ({fix})" for fix, names in by_advice.items())
    return Warn.MEDIA_UNPLAYABLE.saying(
        f"the player cannot show these files, so replace them or take them out of {folder.source}: "
        + "; ".join(sorted(groups))
    )


_TRIAL = FileTrial(
    warning=Warn.MEDIA_UNPLAYABLE,
    refused_names=_wrong_formats,
    candidates=_candidates,
    run=_try_files,
    verdicts=_VERDICTS,
    explain=_explain,
    lapsed=_lapsed,
    describe=_warning,
)
RULES = FolderRules(
    _source,
    media_places,
    ("slideshow",),
    _judge_names,
    _TRIAL,
    excludes_litter=True,
    is_public=True,
    copies_links=True,
    may_hold_program=False,
    needs_content=True,
)
