"""What a login to a network share needs, for validation and for the Windows target."""

from __future__ import annotations

import re
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Protocol, cast, runtime_checkable

from preflight.interfaces.target import Become


@runtime_checkable
class ShareTarget(Protocol):
    """A target that connects to ``become.share`` when an operation first needs it."""

    def using_shares(self) -> AbstractAsyncContextManager[None]:
        """Disconnect the shares when the last such block ends. A failure to do so is ignored."""
        ...


def using_shares(target: object) -> AbstractAsyncContextManager[None]:
    """Return the block of :class:`ShareTarget`, which does nothing on other targets."""
    # Every task asks. Before Python 3.12, only a protocol's subclass test is cached.
    has_shares = issubclass(type(target), ShareTarget)
    return cast("ShareTarget", target).using_shares() if has_shares else nullcontext()


def share_error(become: Become) -> str:
    """Return why ``become`` cannot log in to its share, or an empty string."""
    if not re.match(r"//[^/]+/[^/]", become.share.replace("\\", "/")):
        return rf"become.share is {become.share}: write it as '\\server\share', in single quotes"
    if not (become.user and become.password):
        return "become.share needs the share's account: set become.user and become.password"
    return ""
