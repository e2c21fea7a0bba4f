"""Stage bundles, apply them without the project, and replay their records."""

import hashlib
import json
import os
import shutil
import socket
import subprocess
import zipfile

import pytest

from tests.support.command import PLUGINS, environment, preflight
from tests.support.preloaded import HEADLESS
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import make_project

SITE = """
vars: {greeting: hello, other: nobody-uses-this}
tasks:
  - name: Words
    file: {dest: "OUT/words", content_template: files/words}
  - name: Copy
    file: {dest: "OUT/copy", src: files/words}
    tags: [copy]
  - name: Slides
    module: signage_sync
    params: {source: ./slides, dest: "OUT/slides"}
"""
HOSTS = """
project: museum
vars: {password: never-told}
inventory:
  hosts:
    - {name: lobby, address: 127.0.0.1, port: 1, platform: {os: SYSTEM, arch: ARCH}}
    - {name: cinema, address: 127.0.0.1, port: 2, platform: {os: SYSTEM, arch: ARCH}}
"""
ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]


class Site:
    """A project, a USB stick, and the home directory of the machine that applies bundles."""

    def __init__(self, folder):
        self.project, self.stick, self.out = folder / "project", folder / "stick", folder / "out"
        (self.project / "files").mkdir(parents=True)
        (self.project / "slides").mkdir()
        self.out.mkdir()
        (self.project / "files/words").write_text("{{ vars.greeting }} {{ target.name }}\n")
        (self.project / "slides/a.png").write_bytes(b"\x89PNG")
        self.write("preflight.yml", HOSTS.replace("SYSTEM", "linux").replace("ARCH", ARCH))
        self.write("site.yml", SITE.replace("OUT", str(self.out)))
        self.home = folder / "home"
        self.env = environment(folder)

    def write(self, name, text):
        (self.project / name).write_text(text)

    def run(self, *args, cwd=None, program=None):
        self.home.mkdir(exist_ok=True)
        folder, env = cwd or self.home, self.env
        if program is None:
            result = preflight(folder, *map(str, args), env=env)
            return subprocess.CompletedProcess(args, result.code, result.out, result.err)
        argv = [*program, "--no-ui", *map(str, args)]
        return subprocess.run(argv, cwd=folder, env=env, capture_output=True, text=True)

    def stage(self, *args):
        output = "--bundle-output-dir", self.stick, "--plugin-dir", PLUGINS
        return self.run("stage", "site.yml", *output, *args, cwd=self.project)

    @property
    def lobby(self):
        return self.stick / f"site-lobby-linux-{ARCH}.zip"


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


HANDSHAKE = (
    'read -r asked; echo \'{"id": 1, "result": {"protocol_version": 2, "name": "signage_sync"}}\''
)


@pytest.mark.parametrize(
    ("system", "script", "message"),
    [
        ("linux", "exit 3", "cannot bundle plugin signage_sync"),
        ("windows", HANDSHAKE, "cannot run on Windows: neither an .exe nor a Python script"),
    ],
)
def test_plugin_that_cannot_run_on_the_target_is_refused(site, tmp_path, system, script, message):
    site.write("preflight.yml", HOSTS.replace("SYSTEM", system).replace("ARCH", ARCH))
    folder = tmp_path / "plugins"
    folder.mkdir()
    (folder / "preflight-plugin-signage_sync").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "preflight-plugin-signage_sync").chmod(0o755)
    argv = "--bundle-output-dir", site.stick, "--plugin-dir", folder, "--plugin-dir-only"
    result = site.run("stage", "site.yml", *argv, cwd=site.project)
    assert result.returncode == 2
    assert message in result.stderr


def test_missing_secret_is_reported_and_leaves_no_bundle(site):
    site.write("site.yml", "tasks:\n  - file: {dest: /tmp/x, content: secret:nope}\n")
    result = site.stage("-t", "lobby")
    assert (result.returncode, site.stick.exists()) == (2, False)
    assert "secret 'nope' not found" in result.stderr


def test_bundle_of_preflight_1_0_applies(site):
    task = {"ID": "1", "Name": "Words", "Module": "file"}
    task["Params"] = {"dest": f"{site.out}/words", "content": "{{ vars.word }}"}
    task["Scope"] = {"Vars": {"word": "old"}}
    second = {**task, "ID": "2", "Name": "More", "Scope": {"Vars": {"word": "new"}}}
    inline = {
        "dest": f"{site.out}/more",
        "content_template": "{{ vars.word }} {{ target.hostname }}",
    }
    second |= {"DependsOn": ["Words"], "Params": inline}
    third = {**task, "ID": "3", "Name": "Copy"}
    third["Params"] = {"dest": f"{site.out}/copy", "src": "beside"}
    plan = json.dumps({"PlaybookName": "site", "Tasks": [task, second, third]}).encode()
    manifest = {"format_version": 2, "target_name": "lobby", "target_os": "12"}
    manifest["checksums"] = {"plan.json": hashlib.sha256(plan).hexdigest()}
    site.stick.mkdir()
    with zipfile.ZipFile(site.lobby, "w") as bundle:
        bundle.writestr("manifest.json", json.dumps(manifest))
        bundle.writestr("plan.json", plan)
    (site.stick / "beside").write_text("carried by hand")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby", cwd=site.stick)
    assert result.returncode == 0, result.stdout + result.stderr
    written = [(site.out / name).read_text() for name in ("words", "more", "copy")]
    assert written == ["old", f"new {socket.gethostname()}", "carried by hand"]


def test_large_integers_and_package_tasks_survive_staging(site):
    package = "  - {system_package: {packages: [{name: feh}]}, tags: [packages]}\n"
    file = f'  - file: {{dest: "{site.out}/size", content: "{{{{ size }}}}"}}\n'
    site.write("site.yml", f"vars: {{size: 20261221}}\ntasks:\n{package}{file}")
    assert site.stage("-t", "lobby").stderr == ""
    argv = "apply", "--bundle", site.lobby, "-t", "lobby", "--skip-tags", "packages"
    assert site.run(*argv).returncode == 0
    assert (site.out / "size").read_text() == "20261221"


def test_secret_variable_is_supplied_at_apply_time(site):
    task = f'file: {{dest: "{site.out}/pin", content: "{{{{ pin }}}}", mode: "0600"}}'
    site.write("site.yml", f"tasks:\n  - {task}\n")
    staged = site.stage("-t", "lobby", "--secret-var", "pin=hunter2")
    assert "not bundled: apply the bundle with --secret-var pin" in staged.stderr
    with zipfile.ZipFile(site.lobby) as bundle:
        assert not [name for name in bundle.namelist() if b"hunter2" in bundle.read(name)]
    argv = "apply", "--bundle", site.lobby, "-t", "lobby"
    assert "'pin' has no value: pass --secret-var pin" in site.run(*argv).stderr
    assert site.run(*argv, "--secret-var", "pin=hunter2").returncode == 0
    assert (site.out / "pin").read_text() == "hunter2"


def stage_and_apply(site, tasks, *flags, **variables):
    site.write("site.yml", json.dumps({"vars": variables, "tasks": tasks}))
    staged = site.stage("-t", "lobby", *flags)
    assert staged.returncode == 0, staged.stderr
    shutil.rmtree(site.project)
    return staged, apply(site)


def apply(site, *flags):
    return site.run("apply", "--bundle", site.stick, "-t", "lobby", *flags, cwd=site.out)


def written(site):
    return {file.name: file.read_text() for file in site.out.iterdir()}


def test_other_zip_files_are_ignored_but_a_damaged_bundle_is_not(site):
    site.stage()
    shutil.make_archive(site.stick / "photos", "zip", site.project / "slides")
    for name in (f"._{site.lobby.name}", f"site-cinema-linux-{ARCH}.zip"):
        (site.stick / name).write_bytes(b"not a zip")
    assert apply(site).returncode == 0
    (site.stick / f"newer-lobby-linux-{ARCH}.zip").write_bytes(site.lobby.read_bytes()[:100])
    result = apply(site)
    assert (result.returncode, "is truncated" in result.stderr) == (2, True)


def test_stage_accepts_guards_and_loops_that_depend_on_the_target(site):
    site.write("linux.txt", "data")
    missing = {"src": "missing", "dest": "never"}
    tasks = [
        {"when": "vars.film is defined", "file": {"src": "{{ film }}", "dest": "never"}},
        {"when": "facts.os.family == 'windows'", "file": missing},
        {"name": "Maybe", "when": "facts.hostname == 'another'", "file": missing},
        {"for_each": ["{{ env.HOME }}/made"], "directory": {"path": "{{ item }}"}},
        {"file": {"src": "{{ facts.os.family }}.txt", "dest": "family"}},
        {"file": {"src": "{{ env.UNSET | default('linux.txt') }}", "dest": "default"}},
        {"for_each": "{{ copies }}", "file": {"src": "{{ item.src }}", "dest": "{{ item.dest }}"}},
    ]
    copies = [{"src": "slides/a.png", "dest": "{{ env.HOME }}/made/a.png"}]
    staged, result = stage_and_apply(site, tasks, copies=copies)
    assert result.returncode == 0, result
    assert written(site) == {"family": "data", "default": "data"}
    assert len(list(site.home.rglob("made/a.png"))) == 1
    (warning,) = [line for line in staged.stderr.splitlines() if "no such file" in line]
    assert "'Maybe'" in warning


def with_secrets(site, *names):
    host = {"name": "lobby", "address": "127.0.0.1", "password": "secret:login"}
    host["platform"] = {"os": "linux", "arch": ARCH}
    values = {name: f"value-of-{name}" for name in ("login", *names)}
    make_project(site.project, values, inventory={"hosts": [host]})
    return (site.project / "key.txt").read_text().splitlines()[-1]


def test_indirect_secrets_are_bundled_but_not_logins_or_those_of_other_targets(site):
    with_secrets(site, "a", "b", "lobby", "cinema")
    site.write("a.j2", "{{ secret('a') }}")
    content = "{{ b if facts.hostname | length > 1 else b }} {{ pins[target.name] }}"
    tasks = [
        {"for_each": ["a"], "file": {"content_template": "{{ item }}.j2", "dest": "a"}},
        {"file": {"content": content, "dest": "b"}},
    ]
    pins = {"lobby": "secret:lobby", "cinema": "secret:cinema"}
    stage_and_apply(site, tasks, "--allow-plaintext-secrets-in-bundle", b="secret:b", pins=pins)
    assert written(site) == {"a": "value-of-a", "b": "value-of-b value-of-lobby"}
    with zipfile.ZipFile(site.lobby) as bundle:
        assert set(json.loads(bundle.read("manifest.json"))["secrets"]) == {"a", "b", "lobby"}


def test_allowed_plaintext_password_draws_a_warning(site):
    tasks = [{"file": {"content": "{{ password }}", "dest": "a"}}]
    staged, _ = stage_and_apply(site, tasks, "--allow-plaintext-secrets-in-bundle")
    assert "the value of 'password' in plain text" in staged.stderr
    assert "never-told" not in staged.stderr


def test_stick_prompts_for_target_key_and_secret_variable(site):
    key = with_secrets(site, "a")
    task = {"file": {"content": "{{ secret('a') }} {{ pin }}", "dest": "a"}}
    stage_and_apply(site, [task], "--secret-var", "pin=unused")
    env = {**site.env, "PREFLIGHT_BUNDLES": str(site.stick)}
    terminal = PtyCommand(site.out, [str(HEADLESS), "apply"], env)
    for prompt, answer in (("to cancel.", "1"), ("its file: ", key), ("variable pin: ", "4711")):
        terminal.until(prompt)
        terminal.type(f"{answer}\r")
    assert terminal.end() == 0, terminal.shown
    assert written(site) == {"a": "value-of-a 4711"}
    assert key not in terminal.shown


@pytest.mark.skipif(os.getuid() != 0, reason="reboot needs root")
@pytest.mark.parametrize("needed", [0, 1])
def test_conditional_reboot_asks_the_system_and_never_restarts_it(site, tmp_path, needed):
    scripts = {
        "systemctl": f'echo "$@" >>{tmp_path}/calls',
        "needs-restarting": f"echo Reboot is required; exit {needed}",
    }
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "calls").touch()
    site.write("site.yml", "tasks: [{reboot: {}}]")
    site.stage("-t", "lobby")
    env = {**site.env, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    result = preflight(site.out, "apply", "--bundle", str(site.stick), "-t", "lobby", env=env)
    assert (result.code, "RESTART REQUIRED" in result.err) == (needed, bool(needed)), result
    assert "reboot" not in (tmp_path / "calls").read_text()
    (record,) = (site.stick / "runs").glob("*/events.ndjson")
    events = map(json.loads, record.read_text().splitlines())
    (finished,) = (event for event in events if event["type"] == "task_finished")
    assert finished["needs_restart"] is bool(needed)


def test_plugin_is_never_given_a_part_of_a_folder(site):
    task = {"module": "signage_sync", "params": {"source": "{{ folder }}", "dest": str(site.out)}}
    (site.project / "slides/de").mkdir()
    site.write("slides/de/b.png", "")
    site.write("site.yml", json.dumps({"vars": {"folder": "slides/de"}, "tasks": [task]}))
    site.stage("-t", "lobby")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby", "-e", "folder=./slides")
    assert (result.returncode, os.listdir(site.out)) == (1, [])
    assert "only a part of ./slides" in result.stdout
