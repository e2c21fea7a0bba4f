"""Keep the ``stdin`` and ``env`` of a plugin's ``run_command`` out of everything that shows frames.

They are meant for secrets that masking does not know, so they are hidden whatever they contain.
"""

from __future__ import annotations

import re

import msgspec

from preflight.events.masking import MASK
from preflight.parsing.nested import as_dict

_INPUT_MEMBER = re.compile(rb'"(?:stdin|env|sudo_password)"\s*:')


def without_input(line: bytes) -> bytes:
    """Return a line from a plugin with a command's input masked. The variables' names stay."""
    found = _INPUT_MEMBER.search(line)
    if found is None:
        return line
    try:
        frame = msgspec.json.decode(line, type=dict[str, object])
    except (ValueError, RecursionError, msgspec.DecodeError):  # cut, or behind stray output
        return line[: found.end()] + MASK.encode()
    if frame.get("method") != "run_command":
        return line
    params = as_dict(frame.get("params"))
    params |= {name: MASK for name in ("stdin", "sudo_password") if params.get(name)}
    if env := params.get("env"):
        params["env"] = dict.fromkeys(as_dict(env), MASK) or MASK
    return msgspec.json.encode({**frame, "params": params})
