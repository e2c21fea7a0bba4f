"""Check, review and apply a playbook on the local machine, without starting the command."""

import json

import msgspec

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import PlanRefused, TaskFinished
from preflight.plan.review import Review
from preflight.request import Request
from preflight_tui.views.changes.differences import Differences


class Run:
    """The exit code and the events of one run."""

    def __init__(self, code, events):
        self.code = code
        self.events = events
        self.tasks = {event.name: event for event in events if isinstance(event, TaskFinished)}
        self.differences = Differences()
        for event in events:
            self.differences.update(event)

    @property
    def outcomes(self):
        """Map each task's name to the reason if it was skipped or differs, else to its status."""
        return {
            name: event.reason
            if event.status == "skipped" or event.reason == "not-as-reviewed"
            else event.status
            for name, event in self.tasks.items()
        }

    @property
    def refusals(self):
        """Map the key of each task for which the target was refused to the message."""
        refused = [event for event in self.events if isinstance(event, PlanRefused)]
        assert not refused or (self.code, self.tasks) == (3, {})
        return {each.task: each.message for event in refused for each in event.violations}

    def approve(self, *, untick=()):
        """Return the review as it is saved, with all tasks selected except those named."""
        groups = self.differences.groups()
        self.differences.select([group for group in groups if group.name not in untick], on=True)
        saved = msgspec.json.encode(self.differences.review("check"))
        return msgspec.json.decode(saved, type=Review)


class ReviewedSite:
    """A project with one local target, whose variable ``root`` is the folder :attr:`root`."""

    def __init__(self, folder, root=None):
        self.folder = folder
        self.root = root or folder / "machine"
        self.root.mkdir(parents=True, exist_ok=True)
        host = {"name": "here", "transport": "local", "vars": {"root": str(self.root)}}
        (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))

    def playbook(self, tasks, **keys):
        """Write the playbook. ``tasks`` maps names to tasks."""
        named = [{"name": name, **task} for name, task in tasks.items()]
        (self.folder / "site.yml").write_text(json.dumps({"tasks": named, **keys}))

    def write(self, name, text):
        """Write a file on the target."""
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def read(self, name):
        path = self.root / name
        return path.read_text() if path.is_file() else None

    async def run(self, on_event=None, **options):
        """Run the playbook. ``on_event`` is called before the run goes on after an event."""
        events = []
        async with Engine(prepare(Request(playbook=self.folder / "site.yml", **options))) as engine:
            engine.add_sink(events.append)
            if on_event is not None:
                engine.add_sink(on_event)
            return Run(await engine.run(), events)

    async def check(self, **options):
        return await self.run(dry_run=True, **options)
