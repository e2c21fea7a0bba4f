"""Downloads a file from an HTTP or HTTPS URL.

```yaml
- download:
    url: https://media.example.org/player-2.4.zip
    dest: /var/cache/player-2.4.zip
    checksum: sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
- archive:
    remote_src: /var/cache/player-2.4.zip
    dest: /opt/player/releases/2.4
    strip_components: 1
```

The file appears at `dest` only when it is complete. Give a `checksum` if you can.

A dry run does not contact the server. A [bundle](../../guides/bundles.md) does not contain the
file: the download happens when the bundle is applied. For a target without a network connection,
use the [file](file.md) module instead.

## Download a new version of a file

Without a checksum, the task downloads the file again when you change `url`, but it does not notice
new content at the same URL. A new user name or password in `url` is not a change. A new query is a
change, so a signed URL that differs in every run needs a `checksum`.

Edits of the downloaded file stay, so a [file_line](file_line.md) task may follow a download that
has no checksum. A file that has become empty is downloaded again.

## Replace a file that the task never downloaded

If `dest` exists, the target has no record of its URL, and the task has no checksum, the task
downloads the file once, and compares it with `dest`. If both are the same, the task reports no
change. If the server is down, a non-empty `dest` stays, and the next apply tries again.

Before the task replaces a non-empty file that it never downloaded, with or without a checksum, it
saves that file and reports where. The file goes to a private folder of the account that runs the
task: below `~/.local/state/preflight-tui/replaced`, in `/var/tmp` if the account has no home
folder, or below `%LOCALAPPDATA%\\preflight-tui\\replaced` on Windows. After 30 days, the account's
next download from a new URL deletes the saved file.

## Download on the target or through the controller

By default, the target downloads the file, and a POSIX target needs `curl` to do so. With
`via: controller`, the controller downloads the file and uploads it to the target. The progress
display and `--bandwidth-limit` apply only to that upload, never to a download from the server. If
several targets need the file at the same time, the controller downloads it once for all of them.

The side that downloads the file uses its own [proxy and certificate authorities](../http.md).

## Download with a token or a password

Put a token in `headers`, as in `Authorization: "Bearer {{ secret('token') }}"`. Headers never
appear on a command line.

For basic authentication, put `user:password@` before the host in `url`. Escape the password with
the filters `urlencode | replace('/', '%2F')`.

## HTTP redirects and compressed downloads

The task follows redirects much as `curl -L` does, with the user agent `preflight`. If a redirect
leads to another host, port or scheme, your headers and credentials are never sent there.

Without a `checksum`, a redirect from HTTPS to HTTP is refused.

If the server compresses the file with gzip, the task [usually decompresses
it](../limits.md#compressed-downloads).

## Resume an interrupted download

An interrupted download resumes only if the task has a `checksum`. The task keeps trying as long as
each attempt brings more data. If the task gives up and has `via: target`, the next run can continue
the download.
"""

from __future__ import annotations

import hashlib
import math
import re
import secrets
from collections.abc import Sequence
from contextlib import suppress
from typing import Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.transfers import Part
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import content_claims, ensured, with_permissions
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Account,
    Mode,
    Path_,
    Scalar,
    as_text,
    bind,
    refuse_windows_path,
)
from preflight.module_support.paths.inspection import PathState, expect_file
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import expect
from preflight.module_support.web.http import TakenOverError
from preflight.module_support.web.urls import display_url, parse_url
from preflight.modules.file_writes.write import FileWrite
from preflight.notes.paths import UrlNote
from preflight.parsing.modes import fixed_bits, parse_mode
from preflight.project.settings import Duration, parse_duration
from preflight.system.patterns import lazy_pattern
from preflight.transfers.content import (
    ABSENT,
    Content,
    Side,
    content_at,
    content_change,
    display_digest,
    put_content,
)
from preflight.transfers.downloads import (
    ControllerSpool,
    Download,
    ServerDownError,
    Spool,
    TargetSpool,
)
from preflight.transfers.scratch import shared_scratch
from preflight.transfers.staging import folders_of, staged_name
from preflight.transfers.target_files import (
    diff_leftover,
    files_of,
    has_leftover,
    inspect_path,
    open_staging_beside,
    remove_leftover,
    remove_staging,
)
from preflight.warnings import NamedWarning, Warn

_COMPRESSED_NAME = re.compile(r"\.(gz|tgz|svgz|br|zst|z)$", re.IGNORECASE)
_EXTENSION = re.compile(r"\.\w+$")
_PAGE_EXTENSION = re.compile(r"\.(\w?html?|php|aspx?)$", re.IGNORECASE)
# A file in one of these formats is never a web page. With any other extension, it may be one.
_NEVER_A_PAGE = lazy_pattern(
    r"(?i)\.(zip|tar|t?[gx]z|t?bz2?|zst|7z|rar|cab|iso|img|bin|deb|rpm|apk|snap|appimage|run"
    r"|exe|dll|ms[iup]|(msi|app)x(bundle)?|dmg|pkg|jar|war|whl|so|wasm|db|sqlite3?"
    r"|mp[34g]|m4[av]|mkv|mov|avi|web[mp]|wm[av]|og[agv]|opus|wav|flac|aac|m3u8?|srt|vtt"
    r"|png|jpe?g|gif|svg|avif|bmp|tiff?|ico|[ot]tf|woff2?|pdf|docx|xlsx|pptx|od[pst]"
    r"|json|ya?ml|toml|xml|csv|ics|ini|cfg|conf|list|repo|service|css|m?js|sh|ps1|bat|cmd|py"
    r"|pem|crt|cer|der|key|keys|pub|gpg|asc)$"
)
_PAGE_START = lazy_pattern(
    r"(?is)\s*(?><\?xml.*?>\s*)?(?><!--.*?-->\s*)*"
    r"<(?:(?P<root>!doctype\s+html|html)|head|body|meta|script|title|form|div|h1|p|a|br?)[\s>]"
)
_MAX_PAGE_BYTES = 4 * 1024 * 1024
_MAX_UNLABELLED_PAGE_BYTES = 256 * 1024  # any file up to this size is read back from the target
_EARLIER_URL = "0" * 64  # in place of the digest of a URL that is only known to differ
_EMPTY_SHA256 = hashlib.sha256().hexdigest()
_Checksum = Annotated[
    str,
    Meta(pattern=r"^(sha256:|SHA256:)?[0-9a-fA-F]{64}$", description="a SHA-256 of 64 hex digits"),
]


class DownloadParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    url: str
    """The URL of the file."""
    dest: Path_
    """The file on the target. Missing parent folders are created."""
    checksum: _Checksum | None = None
    """The SHA-256, with or without `sha256:`. If an existing file has a different checksum, the
    task downloads the file again."""
    headers: dict[str, Scalar] = {}
    """Request headers, which may hold [secrets](../secrets.md)."""
    via: Literal["target", "controller"] = "target"
    """Which side downloads the file from the server."""
    timeout: Duration = "1m"
    """How long to wait when the server sends no data, or says that it is busy."""
    mode: Mode | int | None = None
    """POSIX only: the [permissions](file.md#set-a-files-permissions-and-owner), in octal or
    [symbolic](file.md#write-symbolic-modes-as-for-chmod)."""
    owner: Account | None = None
    """POSIX only: the owner's name or ID."""
    group: Account | None = None
    """POSIX only: the group's name or ID."""

    def __post_init__(self) -> None:
        # The mode comes first, because validation stops at a rule that reads an unrendered param.
        parse_mode(self.mode)
        if self.dest.endswith(("/", "\\")):
            raise ValueError(f"dest {self.dest!r} names a folder: add the file name")
        for name, value in self.download.headers:
            if not re.fullmatch(r"[A-Za-z0-9_.-]+", name):
                raise ValueError(f"{name!r} is not a valid header name")
            if not (value.isascii() and value.isprintable()):
                raise ValueError(f"the header {name} must be one line of ASCII text")

    @property
    def sha256(self) -> str:
        """The expected digest, or an empty string."""
        return (self.checksum or "").strip().lower().removeprefix("sha256:")

    @property
    def permissions(self) -> Permissions:
        """The desired mode, owner and group."""
        return Permissions.of(self.mode, self.owner, self.group)

    @property
    def download(self) -> Download:
        """What to fetch. Raises ``ValueError`` for an unusable URL."""
        path = parse_url(self.url).path
        headers = tuple((name, as_text(value).strip()) for name, value in self.headers.items())
        is_compressed = any(map(_COMPRESSED_NAME.search, (path, self.dest)))
        accepts_encoding = "accept-encoding" in map(str.lower, self.headers)
        return Download(self.url, headers, self.sha256, is_compressed or accepts_encoding)

    def url_digest(self, *, is_empty: bool) -> str:
        """Identify the URL, without its credentials, and whether it has delivered an empty file."""
        text = str(parse_url(self.url)) + ("\nempty" if is_empty else "")
        return hashlib.sha256(text.encode()).hexdigest()

    def is_outdated(self, state: PathState) -> bool:
        if state.kind == "missing":
            return True
        if self.sha256:
            return state.sha256 != self.sha256
        # Any edit stays, unless it has left nothing of a download that had content.
        accepted = self.url_digest(is_empty=True), self.url_digest(is_empty=state.is_empty)
        return state.url_digest not in accepted

    def is_unknown(self, state: PathState) -> bool:
        """Return whether only a download can tell if the existing file is the right one."""
        return state.kind == "file" and not (self.sha256 or state.url_digest)

    def as_downloaded(self, state: PathState) -> PathState:
        """Return the state that the file has if it came from the task's URL."""
        return replace(state, url_digest=self.url_digest(is_empty=state.is_empty))

    def write(self, state: PathState) -> FileWrite:
        """Return what has to be written. Only the digest of the content may be known so far."""
        is_outdated = self.is_outdated(state)
        return FileWrite(
            path=self.dest,
            found=state,
            content=Content(sha256=self.sha256, size=0) if is_outdated else None,
            permissions=self.permissions.resolved(state, 0o644, replaced=is_outdated),
        )


class DownloadModule(StateModule[DownloadParams, PathState]):
    """Inspects only the file, so a check never contacts the server."""

    def bind(self, args: Args) -> DownloadParams:
        params = bind(args, DownloadParams)
        refuse_windows_path("dest", params.dest)
        return params

    def title(self, params: DownloadParams) -> str:
        return params.dest

    def resources(self, _params: DownloadParams, state: PathState) -> Sequence[Resource]:
        """Return the destination, as written and as the target resolves it."""
        return state.resources

    async def inspect(self, params: DownloadParams, ctx: TaskContext) -> PathState:
        guard = params.permissions.guard_script(ctx)
        # A file that has the checksum is what the URL delivers, wherever it came from.
        is_apply = ctx.run.is_first_check or not ctx.dry_run
        digest = params.url_digest(is_empty=params.sha256 == _EMPTY_SHA256)
        note = UrlNote(digest, "replace" if params.sha256 and is_apply else "read")
        state = await inspect_path(params.dest, ctx, sha256=params.sha256, guard=guard, url=note)
        if not (params.is_unknown(state) and state.cannot_note) or state.is_empty:
            return state
        # This account would download the file in every apply, so the state stands in for the note.
        if ctx.is_param_edited("url", params.url):
            return replace(state, url_digest=_EARLIER_URL)
        has_run_before = ctx.is_param_edited("url", "")  # any URL differs from an empty one
        return params.as_downloaded(state) if has_run_before else state

    def unmet(self, params: DownloadParams, state: PathState) -> list[Change]:
        """Leave out the URL, because a note that cannot be written fails nothing."""
        return self.diff(params, params.as_downloaded(state)).changes

    def diff(self, params: DownloadParams, state: PathState) -> Diff:
        path, missing = params.dest, state.kind == "missing"
        expect_file(path, state, if_folder="add the file's name to dest")
        write = params.write(state)
        if write.content is None:
            diff = write.diff()
            return replace(diff, changes=diff.changes + diff_leftover(path, state))
        origin = "of unknown origin" if params.is_unknown(state) else "from another URL"
        if state.url_digest == params.url_digest(is_empty=False):
            origin = "that has become empty"
        before = display_digest(state.sha256) if params.sha256 else Side(f"a file {origin}")
        after = display_digest(params.sha256) if params.sha256 else Side("a downloaded file")
        content = content_change(path, ABSENT if missing else before, after)
        diff = write.diff(replace(content, moved_to=state.saved_to or msgspec.UNSET))
        return replace(diff, message=f"{path} would be downloaded")

    def warnings(
        self, params: DownloadParams, state: PathState, _diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        return params.write(state).warnings(ctx)

    def redact(
        self, params: DownloadParams, state: PathState, changes: list[Change], _ctx: TaskContext
    ) -> list[Change]:
        return [
            Change(
                path=change.path,
                before=change.before and "another file",
                after="a downloaded file",
                moved_to=change.moved_to,
            )
            if change.path == params.dest and params.write(state).is_private
            else change
            for change in changes
        ]

    async def change(
        self, params: DownloadParams, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Fetch and verify the file, move it into place, and set its permissions."""
        path, permissions = params.dest, params.write(state).permissions
        outcome = _Outcome("", is_replaced=False)
        if not diff.steps:
            await remove_leftover(state, ctx)
        else:
            if state.missing_parents:
                await permissions.create_parents(path, ctx)
            outcome = await _download(params, state, ctx)
        found, script = None, permissions.restoring_mode(state).apply_script(path)
        if diff.steps and not outcome.is_replaced:  # at most its permissions are left to change
            found = params.as_downloaded(state)
            if not self.diff(params, found).changes:
                script = ""
        hand_over, after = permissions.hand_over_script(state), None
        if diff.steps:
            digest = params.url_digest(is_empty=outcome.sha256 == _EMPTY_SHA256)
            note = UrlNote(digest, "replace" if outcome.sha256 else "read")
            guard = "" if script else hand_over
            after = await inspect_path(path, ctx, sha256=params.sha256, guard=guard, url=note)
            if found and has_leftover(after):
                await remove_leftover(after, ctx)
                after = None
        if script:
            after, script = None, hand_over + script
            expect(await ctx.exec(script, short=True), f"cannot set the permissions of {path}")
        changed = found is None or bool(self.diff(params, found).changes)
        if outcome.saved_to:
            found = replace(state, saved_to=outcome.saved_to)
        return Applied(state=after, found=found, changed=changed, message=outcome.message)


class _Outcome(NamedTuple):
    message: str
    sha256: str = ""  # none if the server is down, and a file of unknown origin stays for now
    is_replaced: bool = True
    saved_to: str = ""


async def _download(params: DownloadParams, state: PathState, ctx: TaskContext) -> _Outcome:
    try:
        download = _via_target if params.via == "target" else _via_controller
        return await download(params, state, ctx)
    except (ModuleError, OSError) as exc:
        cause = exc if isinstance(exc, ModuleError) else ModuleError(str(exc))
        # mask first: a truncated secret would no longer match
        problem = f"cannot download {display_url(ctx.mask(params.url))}: {cause.message}"
        if not (isinstance(exc, ServerDownError) and params.is_unknown(state)) or state.is_empty:
            error = ModuleError(problem, cause.reason)
            error.may_retry = not isinstance(exc, TakenOverError)  # it would kill the other curl
            raise error from exc
    message = f"kept {params.dest} until the next apply can compare it: {problem}"
    ctx.report_progress(message)
    return _Outcome(message, is_replaced=False)


async def _prepare_replacement(
    params: DownloadParams, state: PathState, actual: str, ctx: TaskContext
) -> _Outcome:
    """Decide if the download with this digest replaces ``dest``, and save an unknown file."""
    _expect_checksum(params, actual, state)
    if actual == _EMPTY_SHA256 and not params.sha256:
        problem = f"the server sent an empty file for {params.dest}"
        fix = f"check url, or if the file is meant to be empty, set checksum: {_EMPTY_SHA256}"
        ctx.warn(Warn.EMPTY_DOWNLOAD.saying(f"{problem}: {fix}"))
        ctx.raise_if_refused()
    message = f"downloaded {params.dest}"
    if state.kind == "file" and (state.is_empty or not state.url_digest):
        old = await inspect_path(params.dest, ctx, sha256=actual)
        if old.sha256 == actual:
            message = f"{params.dest} already has the downloaded content"
            return _Outcome(message, actual, is_replaced=False)
        expect_file(params.dest, old)
        if old.kind == "file" and old.sha256 != _EMPTY_SHA256:
            folder = secrets.token_hex(8)
            saved = await files_of(ctx).save(old.real_path, folder, ctx)
            message += f", and saved the old file for 30 days as {saved}"
            # Without the random name, the report can group the machines that have the same diff.
            return _Outcome(message, actual, saved_to=saved.replace(folder, "*"))
    return _Outcome(message, actual)


async def _via_target(params: DownloadParams, state: PathState, ctx: TaskContext) -> _Outcome:
    folders, path, name = folders_of(ctx), state.real_path, staged_name("download", params.sha256)
    staging = await open_staging_beside(path, ctx)
    root = staging.root
    if stale := [other for other in staging.entries if other != name or not params.sha256]:
        await folders.discard(root, stale)
        staging = await folders.scan(root)
    spool, actual = TargetSpool(staging, name, ctx), ""
    try:
        actual = await _fetch(params, spool, ctx)
        outcome = await _prepare_replacement(params, state, actual, ctx)
    except TakenOverError:
        raise  # the staging folder now belongs to the other run
    except BaseException as exc:
        if actual or not params.sha256 or (isinstance(exc, ModuleError) and not spool.size):
            await remove_staging(root, ctx)
        raise
    if outcome.is_replaced:
        mode = await params.write(state).permissions.prepare_write(state, ctx)
        await folders.commit_file(path, root, Part(name, "", spool.size), mode)
    return outcome


async def _via_controller(params: DownloadParams, state: PathState, ctx: TaskContext) -> _Outcome:
    async with shared_scratch(params.download) as scratch:
        file = scratch.path / "download"
        async with scratch.lock:
            if not file.exists():
                unfinished = scratch.path / secrets.token_hex(8)
                try:
                    await _fetch(params, ControllerSpool(unfinished), ctx)
                    unfinished.replace(file)
                finally:
                    with suppress(OSError):
                        unfinished.unlink()
        # The download is complete, so it need not be watched for further writes.
        content = replace(await content_at(file), listed=None)
        outcome = await _prepare_replacement(params, state, content.sha256, ctx)
        if outcome.is_replaced:
            if not content.is_staged:
                await remove_leftover(state, ctx)
            mode = await params.write(state).permissions.prepare_write(state, ctx)
            await put_content(state.real_path, content, mode, ctx)
        return outcome


async def _fetch(params: DownloadParams, spool: Spool, ctx: TaskContext) -> str:
    """Fill the spool, and return its SHA-256."""
    timeout_s = max(1, math.ceil(parse_duration(params.timeout)))
    actual, response = await params.download.run(spool, timeout_s, ctx)
    is_html = response.header("content-type").lower().startswith("text/html")
    is_program = bool(fixed_bits(params.mode).granted & 0o111)
    is_certain = is_program or bool(_NEVER_A_PAGE.search(params.dest))
    if is_html:
        is_suspect = is_certain or bool(_EXTENSION.search(params.dest))
    else:
        is_suspect = is_certain and not params.dest.lower().endswith(".xml")  # it may be XHTML
    if is_suspect and _expects_no_page(params) and await _is_page(spool, is_labelled=is_html):
        problem = f"the server sent a web page for {params.dest}, perhaps for a login"
        text = f"{problem}: check url and headers"
        ctx.warn(Warn.DOWNLOAD_IS_WEB_PAGE.saying(text, is_advisory=not is_certain))
        ctx.raise_if_refused()
    return actual


def _expects_no_page(params: DownloadParams) -> bool:
    asks_for_page = parse_url(params.url).path.lower().endswith((".html", ".htm"))
    return not (params.sha256 or asks_for_page or _PAGE_EXTENSION.search(params.dest))


async def _is_page(spool: Spool, *, is_labelled: bool) -> bool:
    """Judge by the content. Without the label ``text/html``, only a whole document counts."""
    if not 0 < spool.size <= (_MAX_PAGE_BYTES if is_labelled else _MAX_UNLABELLED_PAGE_BYTES):
        return False
    found = _PAGE_START.match((await spool.read()).decode("utf-8-sig", "replace"))
    return bool(found and (is_labelled or found["root"]))


def _expect_checksum(params: DownloadParams, actual: str, state: PathState) -> None:
    if params.sha256 not in ("", actual):
        found = (
            "differs"
            if params.write(state).is_private
            else f"is {actual}, expected {params.sha256}"
        )
        raise ModuleError(f"its SHA-256 {found}: check url and checksum")


def _effects(args: Args) -> Effects:
    claims = content_claims(args, "url", allows_edits=not args.get("checksum"))
    return Effects(ensured(args, "dest"), claims=claims, is_single_file=True)


def _intent(args: Args) -> str:
    return with_permissions(f"download {args.get('dest')}", args)


def _may_use_controller(params: Args) -> bool:
    return params.get("via", "target") != "target"


BUILTIN = Builtin(
    DownloadParams,
    ByRuntime(DownloadModule(), "download"),
    Requirements(runtimes=EVERYWHERE),
    category="files",
    effects=_effects,
    intent=_intent,
    elevation=in_protected_folder("dest"),
    ansible={"get_url": "{url: 'https://example.org/film.mp4', dest: /srv/film.mp4}"},
    param_hints={
        "url_username": "write the url as https://user:password@host/path",
        "url_password": "write the url as https://user:password@host/path",
        "force": "set 'checksum': a file that differs is downloaded again",
        "force=false": "remove it: that is the default",
    },
    creates_files=True,
    shares_work=_may_use_controller,
)
