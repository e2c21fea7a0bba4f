"""Inventories in which a few servers play many targets, and helpers for their runs."""

from __future__ import annotations

import asyncio
import json
from collections import defaultdict
from pathlib import Path

from preflight.run.link.client import LinkClient
from tests.support.command import PLUGINS, Fields, RunningCommand
from tests.support.sshd import Sshd

_VOLATILE_FIELDS = ("seq", "ts", "run_id", "elapsed_ms", "pid", "output_tail", "last_change")


def inventory(server: Sshd, names: list[str], **extra: dict[str, object]) -> dict[str, object]:
    """Describe the server as many targets; ``extra`` changes some of them."""
    defaults: dict[str, object] = {
        "address": server.address,
        "port": server.port,
        "username": server.me,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
        "host_key_policy": "strict",
        "timeout": "40s",
        "ssh_config": False,
    }
    hosts = [{**defaults, "name": name, **extra.get(name, {})} for name in names]
    return {"inventory": {"hosts": hosts}}


def write_project(folder: Path, config: dict[str, object], *tasks: dict[str, object]) -> list[str]:
    """Write the project and playbook, and return the command's arguments."""
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    return ["apply", "site.yml", "--plugin-dir", str(PLUGINS), "--plugin-dir-only"]


def shell(name: str, script: str, **fields: object) -> dict[str, object]:
    """Return a task that runs a script."""
    return {"name": name, "shell": {"cmd": "sh", "args": ["-c", script]}, **fields}


def ends(command: RunningCommand) -> dict[object, object]:
    """Return the status of each target that has ended."""
    return {
        event["target"]: event["status"]
        for event in command.events
        if event["type"] == "target_finished"
    }


def names(count: int) -> list[str]:
    """Return ``count`` target names."""
    return [f"web-{number:03}" for number in range(count)]


def cancel(folder: Path, run_id: str, path: str) -> None:
    """Cancel a target or task through the run's socket, as the console does."""

    async def ask() -> None:
        client = await LinkClient.connect(folder / ".preflight" / "runs" / run_id)
        try:
            await client.cancel(path)
        finally:
            await client.close()

    asyncio.run(ask())


def by_target(events: list[Fields]) -> dict[object, list[Fields]]:
    """Group events by target, without the details that depend on timing."""
    grouped: dict[object, list[Fields]] = defaultdict(list)
    for event in events:
        stable = {name: value for name, value in event.items() if name not in _VOLATILE_FIELDS}
        unbatched = [{**stable, "lines": [line]} for line in event.get("lines", ())]
        grouped[event.get("target")] += unbatched or [stable]
    return grouped
