"""A whole plugin from one function of a file's text.

Slow imports are inside the functions, since every plugin imports this module.
"""

from __future__ import annotations

from preflight_sdk.errors import HandleError, InvalidParams, NotFound
from preflight_sdk.results import ApplyResult, Change, CheckResult

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

    from preflight_sdk.context import Context
    from preflight_sdk.handle import Handle

_BOMS = {b"\xef\xbb\xbf": "utf-8", b"\xff\xfe": "utf-16-le", b"\xfe\xff": "utf-16-be"}
_DECLARATION = r"""(?i)(?:\A\s*<\?xml[^>]*\bencoding|<meta[^>]*\bcharset)\s*=\s*["']?([\w-]+)"""
_PERMISSIONS = ("mode", "owner", "group")


class FileEditor:
    """A plugin that passes a file's text to ``edit``, and makes the file equal what that returns.

    The plugin has the function's name. Its params are ``path`` and the function's other arguments,
    with their types and defaults. The argument ``path`` gives that param a default. It also takes
    ``mode``, ``owner``, ``group`` and ``show_diff``, unless the function uses those names.
    """

    supports_become = True

    def __init__(self, edit: Callable[..., str], *, version: str, path: str = "") -> None:
        self.name = edit.__name__
        self.version = version
        self.__doc__ = edit.__doc__
        self._function: Callable[..., object] = edit
        self.params, self._arguments = _params_of(edit, path)

    def check(self, ctx: Context, args: dict[str, object], handle: Handle) -> CheckResult:
        """Report the lines that the function would change."""
        file, text = self._edit(args, handle)
        if file.is_missing and not text:
            # An unneeded change from absent to empty makes the host skip the task.
            is_intended = args.get("ensure") == "absent"
            changes = [] if is_intended else [Change(file.path, None, "")]
            return CheckResult(False, f"{file.path} does not exist", changes=changes)
        changes = [] if file.has(text) else [file.change_to(text)]
        mode, owner, group = self._permissions(args)
        if mode or owner or group:
            changes += handle.compare(file.path, mode=mode, owner=owner, group=group)
        if not changes:
            return CheckResult(False, f"{file.path} is up to date")
        return CheckResult(True, f"{file.path} differs", changes=changes)

    def apply(self, ctx: Context, args: dict[str, object], handle: Handle) -> ApplyResult:
        """Edit the file as it is now, and replace it atomically."""
        file, text = self._edit(args, handle)
        data = file.raw if file.has(text) else file.encode(text)
        if data is None:
            return ApplyResult(error=f"{file.path} does not exist: check the path")
        mode, owner, group = self._permissions(args)
        if data != file.raw or mode or owner or group:
            handle.put_file(file.path, data, mode=mode, owner=owner, group=group)
        return ApplyResult(f"edited {file.path}")

    def _permissions(self, args: dict[str, object]) -> list[str | None]:
        values = [None if name in self._arguments else args.get(name) for name in _PERMISSIONS]
        return [None if value is None else str(value) for value in values]

    def _edit(self, args: dict[str, object], handle: Handle) -> tuple[_TextFile, str]:
        from preflight_sdk.params import load

        values = vars(load(self.params, args))
        file = _TextFile(values["path"], handle)
        try:
            text = self._function(file.text, **{name: values[name] for name in self._arguments})
        except Exception as exc:
            if (message := _without_settings(exc, file.text)) is not None:
                raise ValueError(message).with_traceback(exc.__traceback__) from None
            if not file.is_missing or isinstance(exc, InvalidParams):
                raise
            problem = f"{file.path} does not exist, and {self.name} cannot create it"
            raise NotFound(f"{problem} ({type(exc).__name__}: {exc}): check the path") from exc
        if not isinstance(text, str):
            raise TypeError(f"{self.name} must return the new text, not {type(text).__name__}")
        return file, text.replace("\r\n", "\n")


def _params_of(edit: Callable[..., str], path: str) -> tuple[type[object], list[str]]:
    """Return the dataclass of the plugin's params, and the names of those that ``edit`` takes."""
    from dataclasses import Field, field, make_dataclass
    from inspect import signature

    def with_default(value: object, **metadata: str) -> object:
        return field(default_factory=lambda: value, metadata=metadata)

    fields: dict[str, tuple[object, object]] = {"path": (str, path or field())}
    arguments = list(signature(edit, eval_str=True).parameters.values())[1:]
    for argument in arguments:
        kind = object if argument.annotation is argument.empty else argument.annotation
        # In a settings file, a source is a value, which must not become a path of the controller.
        is_value = argument.name == "src" or "source" in argument.name
        metadata = {"format": "text"} if is_value else {}
        declared: tuple[object, object] = kind, argument.default
        if argument.default is argument.empty:
            fields.setdefault(argument.name, (kind, field(metadata=metadata)))
        elif isinstance(argument.default, Field):
            fields[argument.name] = declared
        else:
            fields[argument.name] = kind, with_default(argument.default, **metadata)
    for name in (*_PERMISSIONS, "show_diff"):
        kind = str | int | None if name in _PERMISSIONS else bool | None
        fields.setdefault(name, (kind, with_default(None, description="as for the module file")))
    params = make_dataclass(
        "Params", [(name, *rest) for name, rest in fields.items()], kw_only=True
    )
    params.__doc__ = edit.__doc__
    return params, [argument.name for argument in arguments]


def _without_settings(exc: Exception, text: str) -> str | None:
    """Describe an error without the settings that it or its cause quotes; None if there are none.

    Parsers quote the line that they fail on, and the file may be private.
    """
    message, cause = f"{type(exc).__name__}: {exc}", str(exc.__cause__ or exc.__context__)
    has_quote = False
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        if any(sign in line[1:-1] for sign in "=:> \t"):
            for form in (line, repr(line)[1:-1]):
                has_quote = has_quote or form in message or form in cause
                message = message.replace(form, f"(line {number} of the file)")
    return message if has_quote else None


def _declared(text: str) -> str:
    """Return the encoding that an XML or HTML file names, if that is a superset of ASCII."""
    import re
    from codecs import lookup

    found = re.search(_DECLARATION, text[:1024])
    try:
        return lookup(found[1]).name if found and "<a".encode(found[1]) == b"<a" else ""
    except (LookupError, UnicodeError):
        return ""


class _TextFile:
    """A file of the target. In ``text``, every line ends with one newline character."""

    def __init__(self, path: str, handle: Handle) -> None:
        self.path = path
        self.raw = handle.get_optional_file(path)
        self.is_missing = self.raw is None
        raw = self.raw or b""
        self._bom = next((bom for bom in _BOMS if raw.startswith(bom)), b"")
        text, self._encoding = self._decode(raw[len(self._bom) :])
        if "\n" in text:
            self._is_crlf = 2 * text.count("\r\n") > text.count("\n")
        else:
            self._is_crlf = handle.info.runtime_kind == "windows-powershell"
        self.text = text and text.replace("\r\n", "\n").removesuffix("\n") + "\n"

    def _decode(self, raw: bytes) -> tuple[str, str]:
        # Latin-1 takes any bytes and gives them back, so other code pages survive an edit too.
        guesses = ["utf-8", _declared(raw.decode("latin-1")) or "cp1252", "cp1252", "latin-1"]
        for encoding in [_BOMS[self._bom]] if self._bom else guesses:
            try:
                text = raw.decode(encoding)
            except UnicodeDecodeError:
                continue
            if "\0" not in text and text.encode(encoding, "replace") == raw:
                return text, encoding
        raise HandleError(f"{self.path} is not a text file: check the path, or save it as UTF-8")

    def encode(self, text: str) -> bytes:
        """Return text in the file's encoding, with its line ends."""
        text = text.replace("\n", "\r\n") if self._is_crlf else text
        bom, encoding, declared = self._bom, self._encoding, _declared(text)
        is_ascii = (self.raw or b"").isascii()  # which fits any code page
        if declared and declared != encoding and (is_ascii or declared != _declared(self.text)):
            bom, encoding = b"", declared
        elif _declared(self.text) and not (declared or bom) and self.text.startswith("<?xml"):
            encoding = "utf-8"  # what XML means without a declaration
        try:
            return bom + text.encode(encoding)
        except UnicodeEncodeError:
            problem = f"{self.path} is in {encoding}, which cannot hold the new text"
            raise HandleError(f"{problem}: save it as UTF-8") from None

    def has(self, text: str) -> bool:
        return text == self.text or self.encode(text) == self.raw

    def change_to(self, text: str) -> Change:
        """Return only the lines that differ, since the others may be private."""
        from difflib import SequenceMatcher

        old, new = self.text.splitlines(keepends=True), text.splitlines(keepends=True)
        removed: list[str] = []
        added: list[str] = []
        for tag, start, end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
            if tag != "equal":
                removed += old[start:end]
                added += new[new_start:new_end]
        return Change(self.path, None if self.raw is None else "".join(removed), "".join(added))
