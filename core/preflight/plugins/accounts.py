"""Choose the account of a plugin's operation, and renew the login on its request."""

from __future__ import annotations

from msgspec.structs import replace

from preflight.errors import TargetError
from preflight.interfaces.logins import RenewsLogin
from preflight.interfaces.module import TaskContext
from preflight.interfaces.sudo import KeepsSudoShells
from preflight.interfaces.target import Become
from preflight.plugins.extensions import AccountParams, RunCommandParams

CONNECTION_LOST_KIND = "connection_lost"


def account_for(params: AccountParams, become: Become | None, runtime: str) -> Become | None:
    """Return an operation's account in a task with ``become``. Raises :class:`TargetError`.

    Only the task can allow sudo, so that no plugin uses the sudo password on its own.
    """
    user = params.as_user
    if become and not become.password and isinstance(params, RunCommandParams):
        become = replace(become, password=params.sudo_password) if params.sudo_password else become
    if not user:
        return None if params.as_login else become
    if params.as_login:
        raise TargetError("give either as_login or as_user")
    if become is None:
        raise TargetError(f"to act as {user}, the task needs 'become: true'")
    if user != become.user and runtime != "posix-shell":
        raise TargetError(f"on Windows, the task's become must name {user}, with its password")
    if not user.isprintable() or user.startswith("-"):
        raise TargetError(f"as_user: {user[:80]!r} is not the name of an account")
    return replace(become, user=user)


class Accounts:
    """The accounts of one call's operations."""

    def __init__(self) -> None:
        self._last: Become | None = None

    def context_for(self, params: AccountParams, ctx: TaskContext) -> TaskContext:
        """Return the context in which an operation runs as the account that it asks for."""
        become = account_for(params, ctx.become, ctx.target.info.runtime_kind)
        if become is not None:
            # The shells of sudo stay open, with the groups that they started with. Another
            # account may have changed those groups meanwhile, but root does not depend on them.
            is_switch = self._last is not None and become.user not in (self._last.user, "root")
            if is_switch and isinstance(ctx.target, KeepsSudoShells):
                ctx.target.outdate_sudo_shells()
            self._last = become
        return ctx if become is ctx.become else replace(ctx, become=become)


async def reconnect(ctx: TaskContext) -> None:
    """Log in again where the transport can, and raise unless the target answers."""
    if isinstance(ctx.target, KeepsSudoShells):
        ctx.target.outdate_sudo_shells()
    if isinstance(ctx.target, RenewsLogin):
        await ctx.target.log_out()
    await replace(ctx, become=None).exec("exit 0", short=True)
