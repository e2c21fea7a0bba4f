"""The ``validate`` param: a command that must accept new content before it is written."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.modules.support.content import Content


def check_validator(command: list[str] | None) -> None:
    """Raise ``ValueError`` unless the ``validate`` param mentions the file to check."""
    if command is not None and not any("%s" in argument for argument in command[1:]):
        raise ValueError("validate needs %s for the new file, as in [visudo, -cf, '%s']")


async def expect_valid(
    command: list[str] | None, path: str, content: Content, ctx: TaskContext
) -> None:
    """Raise if there is a ``validate`` command, and it rejects the content for ``path``."""
    if command:
        from preflight.modules.support.target_files import validate_content  # rarely needed

        await validate_content(command, path, content, ctx)
