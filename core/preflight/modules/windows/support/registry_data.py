"""Registry value types, and a canonical form in which value data is compared."""

from __future__ import annotations

import base64
import re
from contextlib import suppress
from typing import Literal, cast

import msgspec

from preflight.module_support.params import as_text

Kind = Literal[
    "String", "ExpandString", "DWord", "QWord", "Binary", "MultiString", "None", "Unknown"
]

KINDS: dict[str, Kind] = {
    **dict.fromkeys(("string", "sz", "reg_sz"), "String"),
    **dict.fromkeys(
        ("expand_string", "expand-string", "expandstring", "expand_sz", "reg_expand_sz"),
        "ExpandString",
    ),
    **dict.fromkeys(("dword", "reg_dword"), "DWord"),
    **dict.fromkeys(("qword", "reg_qword"), "QWord"),
    **dict.fromkeys(("binary", "reg_binary"), "Binary"),
    **dict.fromkeys(
        ("multi_string", "multi-string", "multistring", "multi_sz", "reg_multi_sz"), "MultiString"
    ),
}
"""The type names that playbooks may use, in lower case."""

_HEX = re.compile(r"0[xX][0-9a-fA-F]+")
_BITS = {"DWord": 32, "QWord": 64}
_NAMES = {"ExpandString": "expand_string", "MultiString": "multi_string"}


class ValueData(msgspec.Struct, frozen=True, kw_only=True):
    """Typed value data. Numbers are unsigned, and binary data is in base64."""

    kind: Kind
    data: str | int | tuple[str, ...]

    @classmethod
    def from_target(cls, kind: Kind, raw: str | int | list[str] | None) -> ValueData:
        """Convert data from the check script, which reports signed numbers."""
        if isinstance(raw, int):
            return cls(kind=kind, data=raw % 2 ** _BITS.get(kind, 64))
        if isinstance(raw, list):
            return cls(kind=kind, data=tuple(raw))
        if kind == "MultiString":
            return cls(kind=kind, data=(raw,) if raw else ())
        return cls(kind=kind, data=raw or "")

    @property
    def is_number(self) -> bool:
        return self.kind in _BITS

    def to_target(self) -> dict[str, object]:
        """Return the data in the form that the apply script takes."""
        data: object = self.data
        if isinstance(self.data, int):
            bits = _BITS[self.kind]
            data = self.data - (2**bits if self.data >= 2 ** (bits - 1) else 0)
        return {"kind": self.kind, "data": data}

    def __str__(self) -> str:
        data = self.data
        if self.kind == "Binary":
            data = base64.b64decode(cast("str", data)).hex(" ")
        elif isinstance(data, tuple):
            data = ", ".join(data)
        return f"{_NAMES.get(self.kind, self.kind.lower())} {data}"


def parse_data(data: object, name: str | None) -> ValueData:
    """Convert playbook data to the named or inferred type, or raise ``ValueError``."""
    kind = KINDS[name.lower()] if name else _infer_kind(data)
    if kind in _BITS:
        return ValueData(kind=kind, data=parse_number(data, _BITS[kind]))
    if kind in ("MultiString", "Binary"):
        if not isinstance(data, (list, tuple)):
            raise ValueError(f"{_NAMES.get(kind, 'binary')} data must be a list, got {data!r}")
        items = cast("list[object]", data)
        if kind == "Binary":
            octets = bytes(parse_number(item, 8) for item in items)
            return ValueData(kind=kind, data=base64.b64encode(octets).decode())
        return ValueData(kind=kind, data=tuple(_text(item) for item in items))
    return ValueData(kind=kind, data=_text(data))


def _infer_kind(data: object) -> Kind:
    items = cast("list[object]", data) if isinstance(data, (list, tuple)) else [data]
    if items and all(_HEX.fullmatch(str(item)) for item in items):
        kinds = "binary or multi_string" if items is data else "dword or string"
        raise ValueError(f"{data!r} may be a string or a number: set type to {kinds}")
    if isinstance(data, (int, float)):
        return "DWord" if -(2**31) <= data < 2**32 else "QWord"
    if isinstance(data, (list, tuple)):
        return "MultiString" if all(isinstance(item, str) for item in items) else "Binary"
    return "String"


def _text(data: object) -> str:
    if isinstance(data, (str, int, float)):
        text = as_text(data)
        if "\0" not in text:
            return text
    raise ValueError(f"must be a string without a NUL character, got {data!r}")


def parse_number(data: object, bits: int) -> int:
    """Convert a number, numeric string or boolean to an unsigned integer of ``bits`` bits."""
    number: object = data
    if isinstance(data, str):
        text = data.strip().lower()
        number = {"true": 1, "false": 0}.get(text)
        with suppress(ValueError):
            number = int(text, 16 if text.startswith("0x") else 10)
    if not isinstance(number, (int, float)) or number % 1 != 0:
        raise ValueError(f"must be an integer, got {data!r}")
    lowest = 0 if bits == 8 else -(2 ** (bits - 1))
    if not lowest <= number < 2**bits:
        raise ValueError(f"{data} does not fit into {bits} bits")
    return int(number) % 2**bits
