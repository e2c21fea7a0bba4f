"""The expensive tests of ``../test_param_forms.py``."""

import json
from collections.abc import Iterator

import msgspec
import pyrage
import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.engine.run_config import ModuleSet
from preflight.errors import PreflightError
from preflight.events import TaskFinished
from preflight.interfaces.module import CheckResult, Requirements
from preflight.module_support.params import as_text, bind
from preflight.modules import BUILTINS
from preflight.request import Request
from preflight.targets import TRANSPORTS
from tests.support.module_samples import samples


class Project:
    """A playbook with one task for each way of writing a value."""

    def __init__(self, module):
        self.module = module
        self.values = []
        self.secrets = {}
        self.tasks = {}
        self.titles = {}
        self.literal_of = {}

    def add(self, params, name):
        literal = self._task(f"{name} as a literal", params)
        for path, value in _values_in(params[name], (name,)):
            for form, written, keys in self._forms(value):
                if (
                    form == "a secret in a template"
                    and name in BUILTINS[self.module].sources.templates
                ):
                    continue  # that is the template's text, as in Preflight 1.0, not a file name
                title = f"{'.'.join(map(str, path))} as {form}"
                self.literal_of[self._task(title, _with(params, path, written), **keys)] = literal

    def _forms(self, value) -> Iterator[tuple[str, object, dict]]:
        number = self._variable(value)
        yield "a variable", f"{{{{ v{number} }}}}", {}
        yield "a loop item", "{{ item }}", {"for_each": [value]}
        yield "a registered value", f"{{{{ (values.stdout | from_json)[{number}] }}}}", {}
        if isinstance(value, dict | list) or value is None or not (text := as_text(value)):
            return
        middle = len(text) // 2
        head, tail = self._variable(text[:middle]), self._variable(text[middle:])
        yield "two variables", f"{{{{ v{head} }}}}{{{{ v{tail} }}}}", {}
        if not {"{", "}"} & set(text):
            known_late = f"{{{{ (values.stdout | from_json)[{head}] }}}}"
            yield "a result and text", known_late + text[middle:], {}
            yield "text and a variable", f"{text[:middle]}{{{{ v{tail} }}}}", {}
        secret = self.secrets.setdefault(text, f"s{len(self.secrets)}")
        yield "a secret", f"secret:{secret}", {}
        yield "a secret in a template", f"{{{{ secret('{secret}') }}}}", {}

    def _variable(self, value):
        self.values.append(value)
        return len(self.values) - 1

    def _task(self, title, params, **keys):
        key = f"t{len(self.tasks)}"
        self.tasks[key] = {"name": key, self.module: params, "ignore_errors": True, **keys}
        self.titles[key] = title
        return key

    def write(self, folder):
        identity = pyrage.x25519.Identity.generate()
        (folder / "key.txt").write_text(str(identity))
        for text, name in self.secrets.items():
            (folder / name).write_bytes(pyrage.encrypt(text.encode(), [identity.to_public()]))
        entries = {name: {"file": name} for name in self.secrets.values()}
        config = {
            "inventory": {"hosts": [{"name": "any", "address": "127.0.0.1"}]},
            "secrets": {"identity": "key.txt", "entries": entries},
            "warnings": {"readable_secret": "warn"},  # every sample value is also a secret
        }
        (folder / "preflight.yml").write_text(json.dumps(config))
        (folder / "values.json").write_text(json.dumps(self.values))
        read = {"cmd": "cat", "args": [str(folder / "values.json")]}
        playbook = {
            "vars": {f"v{number}": value for number, value in enumerate(self.values)},
            "tasks": [
                {"name": "read", "shell": read, "read_only": True, "register": "values"},
                *self.tasks.values(),
            ],
        }
        (folder / "site.yml").write_text(json.dumps(playbook, indent=1))


def _values_in(value, path):
    """Yield a value and everything in it, with their paths. Of a list, only the first entry."""
    yield path, value
    if isinstance(value, dict | list):
        for key, member in value.items() if isinstance(value, dict) else enumerate(value[:1]):
            yield from _values_in(member, (*path, key))


def _with(container, path, value):
    copy = container.copy()
    copy[path[0]] = _with(container[path[0]], path[1:], value) if path[1:] else value
    return copy


def _as_text(value):
    """A longer template or a secret gives text, where a param may also take a number."""
    if isinstance(value, dict):
        return {key: _as_text(member) for key, member in value.items()}
    if isinstance(value, list | tuple):
        return [_as_text(member) for member in value]
    return value if value is None else as_text(value)


class Recorder:
    """Stands in for a module, and records the result of each task's check."""

    def __init__(self, name, results):
        self._builtin = BUILTINS[name]
        self._results = results

    async def check(self, args, ctx):
        builtin = self._builtin
        if ctx.task == "read":
            return await builtin.module.check(args, ctx)
        if builtin.validate and not builtin.expressions:
            builtin.validate(args)
        params = args if builtin.expressions else bind(args, builtin.params)
        result = [_as_text(msgspec.to_builtins(params))]
        if builtin.category == "files" and "posix-shell" in builtin.requires.runtimes:
            try:
                check = await builtin.module.check(args, ctx)
                result += [check.needs_change, [change.path for change in check.changes]]
            except PreflightError as exc:
                result.append(exc.message)
        self._results[ctx.task] = result
        return CheckResult(needs_change=False)

    async def apply(self, args, ctx):
        assert ctx.task == "read"
        return await self._builtin.module.apply(args, ctx)


@pytest.mark.parametrize("module", BUILTINS)
async def test_every_form_of_a_value_gives_the_same_result(module, tmp_path, monkeypatch):
    builtin, valid = BUILTINS[module], samples(module)
    project = Project(module)
    for name, params in valid.items():
        if name not in builtin.expressions:  # written like `when`, not as a value
            project.add(params, name)
        for source in (params[key] for key in builtin.sources.required if key in params):
            file = tmp_path / source / "file" if builtin.sources.folder else tmp_path / source
            assert file.is_relative_to(tmp_path)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text("sample")
    project.write(tmp_path)
    results, events = {}, []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setitem(TRANSPORTS, "ssh", TRANSPORTS["local"])  # of unknown platform until then
    monkeypatch.setattr(ModuleSet, "get", lambda _, name: Recorder(name, results))
    monkeypatch.setattr(ModuleSet, "requires", lambda *_: Requirements())

    async with Engine(prepare(Request(playbook=tmp_path / "site.yml", dry_run=True))) as engine:
        engine.add_sink(events.append)
        await engine.run()

    messages = {event.task: event.message for event in events if isinstance(event, TaskFinished)}
    assert {messages[task] for task in project.literal_of.values() if task not in results} == set()
    assert {
        project.titles[task]: (results.get(task, messages.get(task)), results[literal])
        for task, literal in project.literal_of.items()
        if results.get(task) != results[literal]
    } == {}
