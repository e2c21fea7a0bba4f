r"""Sets or removes keys in a JSON or INI file, and keeps the rest.

```yaml
- name: Player settings
  file_key:
    path: /opt/player/settings.json
    values: {volume: 70, screen: {width: 1920}}
    remove: [[screen, debug]]
- name: Auto-login
  file_key:
    path: /etc/lightdm/lightdm.conf
    format: ini
    values:
      "Seat:*": {autologin-user: kiosk}
```

The task sets the keys in `values`, and keeps all other keys. It compares values instead of text,
so a file that the app has reformatted is still up to date. An edit keeps the comments, the order of
the keys, the indentation, the line endings and the encoding. The diff lists only the changed keys.

The task fails and leaves the file alone if the file does not parse, or if a key that the task names
appears twice. For a key that may be repeated, such as systemd's `Environment`, use
[file_line](file_line.md).

A template works in a value, but not in a key's name. To compute a name, write the whole map as one
expression: `values: "{{ {'screen': {item.name: item.value}} }}"`.

## Set a key in a JSON file

A map is merged into the file's object, and any other value replaces the old value. A list is
therefore replaced as a whole. A dot is part of a key's name, as in `editor.fontSize`. The file may
have comments and trailing commas.

A value keeps its type, so `70` and `"70"` differ, and `null` sets the key to null.
[YAML reads](../project.md#yaml-rules-and-file-encoding) `yes` and `1.50` as strings, so write
`true` and `1.5`. If a variable holds a number as a string, write `"{{ volume | int }}"`.

## Set a key in an INI file

A map is a section. Other values go before the first section, which also suits a file of `KEY=value`
lines such as `/etc/environment`. The task adds a missing section at the end of the file, and a
missing key after the last key of its section. A line that is commented out stays as it is.

- Values are compared and written as text, and nothing is escaped. If a new key needs quotes, as in
  a file that a shell reads, make them part of the value: `TITLE: "'Hall of minerals'"`.
- If the old value is in quotes, the new value gets quotes too. Outside a section, a value with `$`
  gets single quotes, so that it stays text. The task fails if no quotes can enclose the value.
- The task fails if you leave out the section of an existing key, and no key is outside a section.
- Sections, and the keys in them, also match in another letter case. Keys outside a section do not,
  because `http_proxy` and `HTTP_PROXY` are different variables.
- A comment after a value moves to the line above, because some programs would read it as part of
  the value. It stays in place after a number, a switch such as `on`, or a value in quotes.

## Set a key in a file that sync copies

`sync` and `archive` restore their own version of a file, so every apply would undo the edit and
make it again. If the file's content belongs in your project, write it with a
[template](file.md) in a `file` task after the `sync`. If the file belongs to the app, list it in
`keep`, so that `sync` copies it only to a machine that does not have it yet.

## File size and encoding

The file is limited to 16 MiB. Its encoding can be UTF-8, or UTF-16 with a BOM. In a file with
another encoding, such as a Windows code page, the task can set only ASCII text.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import PureWindowsPath
from typing import Annotated, Any, Literal

from msgspec import Meta, field
from msgspec.structs import replace

from preflight.events import Change
from preflight.interfaces.effects import Claim
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.params import invalid
from preflight.module_support.paths.inspection import PathState
from preflight.modules.file_writes.editor import Edited, EditParams, FileEditor
from preflight.modules.settings_files import ini_keys, json_keys
from preflight.modules.settings_files.edit import (
    KeyChange,
    check_keys,
    edit_bytes,
    keys_in,
    label,
    leaves,
)
from preflight.parsing.nested import as_dict
from preflight.redaction import KEY_ATTRIBUTE
from preflight.transfers.content import ABSENT, display_content

_Key = str | int | Annotated[list[str | int], Meta(min_length=1)]
_FORMATS = {"json": json_keys, "ini": ini_keys}


class FileKeyParams(EditParams, frozen=True, kw_only=True):
    values: dict[str, Any] = field(default_factory=dict[str, Any])
    """The keys to set, with their values."""
    remove: list[_Key] = field(default_factory=list[_Key])
    """The keys to remove. Write a nested key as a list: `[[screen, debug]]` removes `debug` from
    `screen`, whereas `[screen]` removes the whole object or section."""
    format: Literal["json", "ini"] | None = None
    """The file's format. It is required unless the path ends in `.json` or `.ini`."""

    @property
    def file_format(self) -> str:
        return self.format or PureWindowsPath(self.path).suffix[1:].lower()


class FileKeyModule(FileEditor[FileKeyParams]):
    params_type = FileKeyParams
    max_bytes = 16 * 2**20
    _last_edit: tuple[object, tuple[bytes, list[KeyChange]]] | None = None
    """An apply usually finds the same content as its check, and need not parse that again."""

    def bind(self, args: Args) -> FileKeyParams:
        params = super().bind(args)
        if "values" not in args and "remove" not in args:
            raise invalid("values is missing")
        if params.file_format not in _FORMATS:
            raise invalid(f"{params.path} does not end in .json or .ini: set format to json or ini")
        try:
            check_keys(params.values, keys_in(params.remove))
            _FORMATS[params.file_format].check(params.values, keys_in(params.remove))
        except ValueError as exc:
            raise invalid(str(exc)) from exc
        return params

    def edit(self, params: FileKeyParams, file: PathState, _ctx: TaskContext) -> Edited:
        content, remove = file.content or b"", keys_in(params.remove)
        request = (params.file_format, repr(params.values), remove, content)
        last = self._last_edit
        if last is None or last[0] != request:
            editor = _FORMATS[params.file_format].edit
            last = self._last_edit = request, edit_bytes(editor, content, params.values, remove)
        edited, changed_keys = last[1]
        return Edited(edited, changes=[_change(params.path, each) for each in changed_keys])

    def claims(self, args: Args) -> Iterator[Claim]:
        claimed: dict[tuple[str, ...], object] = dict.fromkeys(
            keys_in(args.get("remove")), "absent"
        )
        for key, value in leaves(as_dict(args.get("values"))):
            # To remove a map, or to put another value in its place, also undoes the keys in it.
            claimed |= {key[:length]: {} for length in range(1, len(key))}
            claimed[key] = str(value).lower() if isinstance(value, bool) else value  # True == 1
        for key, value in claimed.items():
            yield Claim(("path", args.get("path")), f"key {label(key)}", value)


def _change(path: str, changed: KeyChange) -> Change:
    """Return a key's entry in the diff, with a digest in place of a large value."""
    key, texts = changed.key, (changed.before, changed.after)
    old, new = (ABSENT if text is None else display_content(text.encode()) for text in texts)
    change = Change.of(path, KEY_ATTRIBUTE + label(key), before=old.text, after=new.text)
    return replace(change, before_kind=old.kind, after_kind=new.kind)


def _intent(args: Args) -> str:
    """Name the keys, but not their values, which may be passwords."""
    edits = [f"set {label(key)}" for key, _ in leaves(as_dict(args.get("values")))]
    edits += [f"remove {label(key)}" for key in keys_in(args.get("remove"))]
    return f"{', '.join(edits) or 'edit keys'} in {args.get('path')}"


BUILTIN = FileKeyModule().declaration._replace(
    intent=_intent,
    ansible={"ini_file": "{path: /etc/app.ini, values: {screen: {width: 800}}}"},
    param_hints={
        "section option key value": "write `values: {screen: {width: 800}}` to set the key width "
        "in the section screen",
        "state ensure": "to remove a key, write `remove: [[screen, debug]]`",
        "no_extra_spaces": "remove it: a new key gets the spacing of the file's other keys",
        "backup": "remove it: no copy of the old file is kept, but a check shows the change",
    },
)
