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
    """The params of ``mask``."""

    text: str


def serve_mask(request: Request, peer: Peer, hide: Callable[[str], None]) -> None:
    """Hide the text, and only then answer, since the plugin may print it at once."""
    try:
        params = decode(request.params, MaskParams)
    except ValueError as exc:
        peer.send_error(request.id, INVALID_PARAMS, f"mask: {exc}")
        return
    hide(params.text)
    peer.send_result(request.id, b"{}")
