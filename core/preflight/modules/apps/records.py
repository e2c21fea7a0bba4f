"""The files on a target that describe its apps. They are where no app can write."""

from __future__ import annotations

import hashlib
from shlex import quote

import msgspec

from preflight.errors import Reason, TargetError
from preflight.interfaces.module import TaskContext
from preflight.transfers.tree import Tree

_WINDOWS_FOLDER = "C:/Program Files/Preflight Apps"
POSIX_FOLDER = "/etc/preflight"
POSIX_APPS = "/opt"


def folder_record(dest: Tree, suffix: str) -> str:
    """Return the path of a record about a folder, which outlasts the app's removal or renaming."""
    if dest.naming == "windows":
        return f"{_WINDOWS_FOLDER}/{short_digest(dest.root.lower())}{suffix}"
    return f"{POSIX_FOLDER}/{short_digest(dest.root)}{suffix}"


def app_record(dest: Tree, app: str, name: str) -> str:
    """Return the path of a file that the app's launcher reads, on the machine of ``dest``."""
    apps = _WINDOWS_FOLDER if dest.naming == "windows" else f"{POSIX_FOLDER}/apps"
    return f"{apps}/{app}/{name}"


async def read_record(path: str, ctx: TaskContext) -> bytes:
    """Return the content of a record, which is empty if the target does not have it."""
    try:
        return await ctx.get_file(path)
    except TargetError as exc:
        if exc.reason is not Reason.TARGET_ERROR:
            raise
        return b""


class Settings(msgspec.Struct):
    """How an app will be started. ``folder`` has forward slashes."""

    folder: str
    args: list[str] = []


async def read_settings(app: str, dest: Tree, ctx: TaskContext) -> Settings:
    """Return what an app's action has written, or its defaults if it has not run yet."""
    if dest.naming == "windows":
        data = await read_record(app_record(dest, app, "next/settings.json"), ctx)
        try:
            settings = msgspec.json.decode(data, type=Settings)
        except msgspec.DecodeError:
            return Settings(f"C:/Apps/{app}")
        return Settings(settings.folder.replace("\\", "/").rstrip("/"), settings.args)
    file = quote(app_record(dest, app, "next/settings"))
    script = f"""(
      folder={POSIX_APPS}/{app}; set -- command; [ ! -r {file} ] || . {file}
      shift; printf '%s\\000' "$(cd -P "$folder" && pwd)" "$@"
    )"""
    folder, *args = (await ctx.exec(script, short=True)).text.removesuffix("\0").split("\0")
    return Settings(folder, args)


def short_digest(text: str) -> str:
    return hashlib.sha256(ascii(text).encode()).hexdigest()[:16]
