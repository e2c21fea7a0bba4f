"""What the visits of one batch of orders know about the project.

The refresh process lives as long as the console, and the operator edits the project meanwhile. Each
batch of orders therefore gets a new :class:`Sources`, which all its visits share. Only the unlocked
key, and the custom facts that were asked for, pass from one batch to the next.
"""

from __future__ import annotations

import asyncio
from functools import cached_property
from pathlib import Path

from preflight.plugins.discovery import PluginSearch
from preflight.project.checkout import Checkout, read_checkout
from preflight.project.inventory.loader import find_project
from preflight.run.target.custom_facts import Commands
from preflight.watch.applies import Applies
from preflight.watch.refresh.credentials import Credentials
from preflight.watch.refresh.health_playbooks import HealthPlaybooks
from preflight.watch.refresh.messages import Orders


class Sources:
    """Reads the project's file at once, and everything else when a visit first needs it.

    Raises :class:`ConfigError` for a bad edit. ``identity`` overrides the project's key, and
    ``earlier`` belongs to the previous batch.
    """

    def __init__(
        self, orders: Orders, plugins: PluginSearch, identity: str, earlier: Sources | None
    ) -> None:
        self.project = find_project(Path.cwd())
        earlier_key = earlier.credentials.unlocked_key() if earlier else ""
        self.credentials: Credentials = Credentials(
            self.project, orders.answers, identity, earlier_key
        )
        self.health = HealthPlaybooks(self.project, orders, plugins, self.credentials)
        self.asked_facts: dict[str, Commands] = earlier.asked_facts if earlier else {}
        """Each machine's custom facts, as they were when the operator last asked for a refresh."""
        self.asked_facts.update(dict.fromkeys(orders.asked, self.project.facts))

    @cached_property
    def applies(self) -> Applies:
        """The applies that are at work, to which a visit gives way."""
        return Applies(self.project.folder)

    @cached_property
    def checkout(self) -> asyncio.Task[Checkout]:
        """The state of the Git checkout. It is a task, so that all visits await one reading."""
        return asyncio.create_task(asyncio.to_thread(read_checkout, self.project.folder, ""))
