"""Serve ``mask``, with which a plugin names a secret that it has obtained by itself.

It is no operation on the target. So it is not queued, and neither a device nor a cancel refuses it:
a refusal could only leave the secret unmasked.
"""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from preflight.plugins.rpc.messages import INVALID_PARAMS, Request, decode
from preflight.plugins.rpc.peer import Peer


class MaskParams(msgspec.Struct, frozen=True):
    """The params of ``mask``. ``public`` is a text within which no secret needs masking."""

    text: str
    public: str = ""


def serve_mask(
    request: Request, peer: Peer, hide: Callable[[str], None], mark_public: Callable[[str], None]
) -> bool:
    """Answer only after hiding the text, which may be printed at once. Return whether it was."""
    try:
        params = decode(request.params, MaskParams)
    except ValueError as exc:
        peer.send_error(request.id, INVALID_PARAMS, f"mask: {exc}")
        return False
    if params.public:
        mark_public(params.public)
    else:
        hide(params.text)
    peer.send_result(request.id, b"{}")
    return not params.public
