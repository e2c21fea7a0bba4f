"""Stage bundles, apply them without the project, and replay their records."""

import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from preflight.module_support.base import REBOOT_NOTE
from preflight.system.boot import boot_id
from tests.support.command import PLUGINS, environment, preflight
from tests.support.preloaded import HEADLESS
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import make_project
from tests.support.waiting import wait_until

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


def test_bundle_contains_exactly_what_its_tasks_need(site):
    assert site.stage("-t", "lobby").stderr == ""
    shutil.rmtree(site.project)
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby")
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "words").read_text() == "hello lobby\n"
    assert (site.out / "copy").read_text() == "{{ vars.greeting }} {{ target.name }}\n"
    assert (site.out / "slides/a.png").read_bytes() == b"\x89PNG"
    with zipfile.ZipFile(site.lobby) as bundle:
        content = b"".join(bundle.read(name) for name in bundle.namelist())
    assert b"never-told" not in content
    assert b"nobody-uses-this" not in content


@pytest.mark.parametrize("folder", ["project", "link"])
def test_file_path_may_be_relative_to_the_project_root(site, folder):
    (site.home.parent / "link").symlink_to(site.project)
    (site.project / "playbooks").mkdir()
    (site.project / "site.yml").rename(site.project / "playbooks/site.yml")
    args = f"{folder}/playbooks/site.yml", "-t", "lobby", "--tags", "copy", "--plugin-dir", PLUGINS
    output = "--bundle-output-dir", site.stick
    staged = site.run("stage", *args, *output, cwd=site.project.parent)
    assert staged.returncode == 0, staged.stderr
    shutil.rmtree(site.project)
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby")
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "copy").exists()


def test_record_is_copied_to_the_stick_and_retry_finds_the_bundle(site):
    site.stage("-t", "lobby")
    (site.out / "copy").mkdir()
    assert site.run("apply", "--bundle", site.lobby, "-t", "lobby").returncode == 1
    (record,) = (site.stick / "runs").iterdir()
    assert "Copy failed" in site.run("replay", record, cwd=site.project).stdout
    (site.out / "copy").rmdir()
    again = site.run("retry")
    assert again.returncode == 0, again.stdout + again.stderr
    assert "Words" not in again.stdout


def test_staging_is_reproducible_in_git_even_with_edits(site):
    long_ago = {**os.environ, "GIT_COMMITTER_DATE": "2020-01-02T03:04:05Z"}
    git = ["git", "-c", "user.name=A", "-c", "user.email=a@example.org"]
    for args in (["init"], ["add", "site.yml"], ["commit", "-m", "Start"]):
        subprocess.run(
            [*git, *args], cwd=site.project, env=long_ago, check=True, capture_output=True
        )
    site.stage("-t", "lobby")
    first = site.lobby.read_bytes()
    with zipfile.ZipFile(site.lobby) as bundle:
        assert json.loads(bundle.read("manifest.json"))["made"] == "2020-01-02T03:04:05Z"
    site.stage("-t", "lobby")
    assert site.lobby.read_bytes() == first


@pytest.mark.parametrize(
    ("system", "args", "message"),
    [
        ("linux", ["-t", "cinema"], "is for lobby, not for cinema"),
        ("linux", [], "to apply it anyway, add -t lobby"),
        ("windows", ["-t", "lobby"], "is for windows, but this machine runs linux"),
    ],
)
def test_a_bundle_for_another_machine_changes_nothing(site, system, args, message):
    site.write("preflight.yml", HOSTS.replace("SYSTEM", system).replace("ARCH", ARCH))
    site.stage("-t", "lobby")
    bundle = site.stick / f"site-lobby-{system}-{ARCH}.zip"
    result = site.run("apply", "--bundle", bundle, *args)
    assert (result.returncode, message in result.stderr) == (2, True), result.stderr
    assert not list(site.out.iterdir())


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("src: files/words", 'src: "{{ facts.os.name }}"', "src depends on the target"),
        ("src: files/words", 'src: "{{ target.name }}"', "to the bundle: no such file"),
        (", platform: {os: linux, arch: " + ARCH + "}", "", "to stage without connecting, set"),
    ],
)
def test_failed_staging_is_reported_and_leaves_no_bundle(site, old, new, message):
    for name in ("site.yml", "preflight.yml"):
        site.write(name, (site.project / name).read_text().replace(old, new))
    result = site.stage()
    assert (result.returncode, message in result.stderr) == (2, True), result.stderr
    assert not site.stick.exists() or not list(site.stick.iterdir())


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


def test_relative_destination_starts_at_the_working_directory(site):
    tasks = "  - {directory: {path: ./made}}\n  - {shell: {cmd: touch, args: [made/it]}}\n"
    site.write("site.yml", f"tasks:\n{tasks}")
    site.stage("-t", "lobby")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby", cwd=site.out)
    assert result.returncode == 0, result
    assert (site.out / "made/it").exists()


@pytest.mark.parametrize("clear", [False, True])
def test_secrets_stay_encrypted_unless_plaintext_is_allowed(site, monkeypatch, clear):
    key = site.project / "key.txt"
    assert site.run("secret", "identity", "generate", "--out", key).returncode == 0
    recipient = site.run("secret", "identity", "recipient", key).stdout.strip()
    for name in ("wifi", "unused"):
        (site.project / "value").write_text(f"hunter2-{name}")
        argv = "--from-file", "value", "--recipient", recipient
        assert site.run("secret", "encrypt", name, *argv, cwd=site.project).returncode == 0
    (site.project / "value").unlink()
    task = f'  - file: {{dest: "{site.out}/psk", content: "psk={{{{ secret(\'wifi\') }}}}"}}\n'
    site.write("site.yml", "tasks:\n" + task)
    key.rename(site.home / "key.txt")
    with monkeypatch.context() as patch:
        patch.setitem(
            site.env, "PREFLIGHT_AGE_IDENTITY", str(site.home / "key.txt") if clear else ""
        )
        flags = ["--allow-plaintext-secrets-in-bundle"] if clear else []
        staged = site.stage("-t", "lobby", *flags)
    assert staged.returncode == 0, staged.stderr
    with zipfile.ZipFile(site.lobby) as bundle:
        content = b"".join(bundle.read(name) for name in bundle.namelist())
    assert (b"hunter2-wifi" in content) == clear
    assert ("--secret-identity" in staged.stderr) != clear
    mode = 0o600 if clear else 0o644  # another account may apply it
    assert site.lobby.stat().st_mode & 0o777 == mode
    assert b"unused" not in content
    argv = ["apply", "--bundle", site.lobby, "-t", "lobby"]
    assert "no task" in site.run(*argv, "--tags", "slip").stderr
    if not clear:
        assert "no key to decrypt secrets" in site.run(*argv).stderr
        argv += ["--secret-identity", "key.txt"]
    assert list(site.home.rglob("content*")) == [], "a refused bundle was left unpacked"
    result = site.run(*argv)
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "psk").read_text() == "psk=hunter2-wifi"
    assert "hunter2" not in result.stdout


def test_action_files_and_installers_are_bundled(site):
    site.write("preflight.yml", HOSTS.replace("SYSTEM", "windows").replace("ARCH", ARCH))
    (site.project / "player.msi").write_bytes(b"msi")
    installer = "packages: [{product_id: x, source: player.msi}, {product_id: y, source: 'C:/y'}]"
    machine = "  - uses: preflight/windows-machine\n    with: {computer_name: lobby}\n"
    site.write("site.yml", f"tasks:\n{machine}  - package: {{{installer}}}\n")
    staged = site.stage("-t", "lobby")
    assert staged.returncode == 0, staged.stderr
    with zipfile.ZipFile(site.stick / f"site-lobby-windows-{ARCH}.zip") as bundle:
        names = bundle.namelist()
        plan = bundle.read("plan.json").decode()
    assert "files/player.msi" in names
    assert "files/elsewhere/0-windows-machine/name.ps1" in names
    assert str(PLUGINS.parent) not in plan


def test_custom_facts_and_settings_are_bundled(site):
    facts = "facts: {color: echo green}\nsettings: {keep_from_plugins: [PLAIN_TOKEN]}\n"
    hosts = HOSTS.replace("SYSTEM", "linux").replace("ARCH", ARCH)
    site.write("preflight.yml", facts + hosts)
    task = f'file: {{dest: "{site.out}/color", content: "{{{{ facts.own.color }}}}"}}'
    site.write("site.yml", f"tasks:\n  - {task}\n    when: facts.own.color == 'green'\n")
    assert site.stage("-t", "lobby").stderr == ""
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby")
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "color").read_text() == "green"
    with zipfile.ZipFile(site.lobby) as bundle:
        plan = json.loads(bundle.read("plan.json"))
    assert plan["settings"] == {"keep_from_plugins": ["PLAIN_TOKEN"]}


def test_next_bundle_runs_the_pending_handlers_of_the_previous_one(site):
    playbook = """tasks:
  - {name: Conf, file: {dest: OUT/conf, content: x}}
  - {name: Restart, on_change: [Conf], shell: {cmd: WORD, args: [OUT/restarted]}}
""".replace("OUT", str(site.out))
    argv = "apply", "--bundle", site.lobby, "-t", "lobby"
    for word, code in (("no-such-program", 1), ("touch", 0)):
        site.write("site.yml", playbook.replace("WORD", word))
        site.stage("-t", "lobby")
        result = site.run(*argv)
        assert result.returncode == code
        assert "still pending" not in result.stdout + result.stderr
    assert (site.out / "restarted").exists()


def test_concurrent_run_keeps_the_unpacked_files_of_the_first(site):
    started, go = site.out / "begun", site.out / "go"
    script = f"touch {started}; until test -e {go}; do sleep 0.05; done"
    wait = f"{{shell: {{cmd: sh, args: [-c, '{script}']}}}}"
    copy = f'{{file: {{dest: "{site.out}/copy", src: files/words}}}}'
    site.write("site.yml", f"tasks:\n  - {wait}\n  - {copy}\n")
    site.stage("-t", "lobby")
    argv = "--bundle", site.lobby, "-t", "lobby"
    with ThreadPoolExecutor() as pool:
        first = pool.submit(site.run, "apply", *argv)
        try:
            wait_until(started.exists)
            assert site.run("check", *argv).returncode == 0
        finally:
            go.touch()
        result = first.result()
    assert result.returncode == 0, result.stdout
    assert list(site.home.rglob("content*")) == []


def test_removed_stick_gets_no_record(site):
    site.write("site.yml", f"tasks:\n  - shell: {{cmd: rm, args: [{site.lobby}]}}\n")
    site.stage("-t", "lobby")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby")
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"{site.lobby} is gone; the record is in {site.home}" in result.stderr
    assert not (site.stick / "runs").exists()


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


def test_without_inventory_the_bundle_applies_under_any_host_name(site):
    site.write("preflight.yml", "")
    assert site.stage().stdout.endswith(f"site-localhost-linux-{ARCH}.zip\n")
    assert site.run("apply", "--bundle", site.stick).returncode == 0
    assert (site.out / "words").read_text() == "hello localhost\n"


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


def test_absolute_paths_are_bundled_and_never_read_from_the_target(site, tmp_path):
    source = tmp_path / "film.txt"
    source.write_text("staged")
    task = {"for_each": [str(source)], "file": {"src": "{{ item }}", "dest": "film"}}
    stage_and_apply(site, [task])
    source.write_text("another file at that path")
    assert apply(site).returncode == 0
    assert written(site) == {"film": "staged"}
    with zipfile.ZipFile(site.lobby) as bundle:
        assert json.loads(bundle.read("manifest.json"))["format_version"] == 11


def test_only_templates_are_read_for_variables(site):
    site.write("film", "{{ password }}")
    tasks = [
        {"file": {"src": "film", "dest": "film"}},
        {"file": {"content_template": "files/words", "dest": "{{ PlaybookName }}"}},
    ]
    stage_and_apply(site, tasks, greeting="hi", PlaybookName="page")
    assert written(site) == {"film": "{{ password }}", "page": "hi lobby\n"}
    with zipfile.ZipFile(site.lobby) as bundle:
        assert b"never-told" not in bundle.read("plan.json")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_interrupted_stage_leaves_no_partial_file(site, number):
    film = site.project / "files/words"
    os.truncate(film, 50 * 1024**3)
    site.write("site.yml", "tasks: [{file: {src: files/words, dest: film}}]")
    argv = [HEADLESS, "stage", "site.yml", "-t", "cinema", "--bundle-output-dir", site.stick]
    with subprocess.Popen(argv, cwd=site.project, env=site.env) as process:
        try:
            wait_until(lambda: any(file.stat().st_size for file in site.stick.glob(".*")))
        finally:
            process.send_signal(number)
    assert bool(list(site.stick.glob("*"))) == (number == signal.SIGKILL)
    os.truncate(film, 1)
    site.stage("-t", "lobby")
    assert list(site.stick.iterdir()) == [site.lobby]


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


def test_key_on_the_command_line_is_not_saved(site):
    key = with_secrets(site, "a")
    stage_and_apply(site, [{"file": {"content": "secret:a", "dest": "a"}}])
    assert apply(site, "--secret-identity", key).returncode == 0
    saved = [file for file in site.home.parent.rglob("*") if file.is_file()]
    assert "request.json" in {file.name for file in saved}
    assert [file for file in saved if key.encode() in file.read_bytes()] == []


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
def test_each_reboot_stops_the_run_until_the_machine_has_restarted(site):
    def simulate_restart():
        (journal,) = site.home.rglob("reboots-*.json")
        journal.write_text(journal.read_text().replace(boot_id(), "an earlier boot"))

    always = {"condition": "always"}
    tasks = [
        {"name": "A", "background": True, "file": {"content": "", "dest": "a"}},
        {"name": "First", "on_change": ["A"], "ignore_errors": True, "reboot": always},
        {"name": "B", "on_change": ["First"], "file": {"content": "", "dest": "b"}},
        {"name": "Second", "reboot": always},
        {"name": "C", "file": {"content": "", "dest": "c"}},
    ]
    _, first = stage_and_apply(site, tasks)
    for result in (first, apply(site)):
        assert (result.returncode, set(written(site))) == (1, {"a"}), result
        assert "RESTART REQUIRED" in result.stderr
    simulate_restart()
    assert (apply(site).returncode, set(written(site))) == (1, {"a", "b"})
    simulate_restart()
    result = apply(site)
    assert (result.returncode, set(written(site))) == (0, {"a", "b", "c"})
    assert "RESTART" not in result.stderr
    assert not list(site.home.rglob("reboots-*.json"))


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


def test_message_that_mentions_a_restart_causes_no_notice(site):
    plugin = site.project / "plugins/preflight-plugin-installer"
    plugin.parent.mkdir()
    plugin.write_text(f"""#!{sys.executable}
from preflight_sdk import ApplyResult, CheckResult, serve
class Installer:
    name, version = "installer", "1"
    def check(self, ctx, args, handle): return CheckResult(True)
    def apply(self, ctx, args, handle): return ApplyResult("installed; {REBOOT_NOTE}")
serve(Installer)
""")
    plugin.chmod(0o755)
    _, result = stage_and_apply(site, [{"module": "installer"}])
    assert (result.returncode, "RESTART REQUIRED" in result.stderr) == (0, False), result


def test_maps_keep_their_order(site):
    task = {"file": {"content": "{{ playlist | join(' ') }}", "dest": "order"}}
    stage_and_apply(site, [task], playlist={"intro": 5, "film": 90, "credits": 3})
    assert written(site) == {"order": "intro film credits"}


@pytest.mark.full_except(files={"a.hd", "more", "a.4k"}, loop={"for_each": [1]})
@pytest.mark.full_except(variable="folder=films/de/more", loop={"for_each": [1]})
@pytest.mark.full_except(variable="skip=*.hd", loop={})
@pytest.mark.parametrize("loop", [{}, {"for_each": [1]}])
@pytest.mark.parametrize(
    ("variable", "code", "files"),
    [
        ("skip=*.hd", 1, {"a.hd", "a.4k", "stale"}),
        ("folder=films", 1, {"a.hd", "a.4k", "stale"}),
        ("folder=films/de/more", 1, {"a.hd", "a.4k", "stale"}),
        ("also=stale", 0, {"a.hd", "a.4k", "stale", "more"}),
        ("folder=films/../films/de", 0, {"a.hd", "a.4k", "more"}),
    ],
)
def test_other_variables_never_sync_a_part_of_a_folder(site, loop, variable, code, files):
    (site.project / "films/de/more").mkdir(parents=True)
    for name in ("films/de/a.hd", "films/de/a.4k", "films/de/more/b.hd", "films/index"):
        site.write(name, "")
    for name in ("a.hd", "a.4k", "stale"):
        (site.out / name).touch()
    exclude = ["{{ skip }}", "{{ also | default(skip) }}"]
    sync = {"src": "{{ folder }}", "dest": str(site.out), "delete": True, "exclude": exclude}
    variables = {"skip": "*.4k", "folder": "films/de"}
    site.write("site.yml", json.dumps({"vars": variables, "tasks": [{"sync": sync, **loop}]}))
    site.stage("-t", "lobby")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby", "-e", variable)
    assert (result.returncode, set(os.listdir(site.out))) == (code, files), result
    assert ("stage it again" in result.stdout) == bool(code)


def test_plugin_is_never_given_a_part_of_a_folder(site):
    task = {"module": "signage_sync", "params": {"source": "{{ folder }}", "dest": str(site.out)}}
    (site.project / "slides/de").mkdir()
    site.write("slides/de/b.png", "")
    site.write("site.yml", json.dumps({"vars": {"folder": "slides/de"}, "tasks": [task]}))
    site.stage("-t", "lobby")
    result = site.run("apply", "--bundle", site.lobby, "-t", "lobby", "-e", "folder=./slides")
    assert (result.returncode, os.listdir(site.out)) == (1, [])
    assert "only a part of ./slides" in result.stdout


@pytest.mark.parametrize(
    ("task", "cause"),
    [
        ({"file": {"content": "{{ password }}", "dest": "a"}}, "plaintext_password"),
        ({"file": {"src": "{{ target.name }}.txt", "dest": "a"}}, "second.txt"),
    ],
)
def test_refusal_of_a_later_machine_leaves_the_stick_as_it_was(site, task, cause):
    hosts = [
        {"name": name, "transport": "local", "vars": {"password": password}}
        for name, password in (("first", ""), ("second", "never-told"))
    ]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.write("first.txt", "")
    site.write("site.yml", json.dumps({"tasks": [task]}))
    assert cause in site.stage().stderr
    assert not site.stick.exists()

    site.write("site.yml", "tasks: [{file: {content: old, dest: a}}]")
    assert site.stage().returncode == 0
    earlier = {file: file.read_bytes() for file in site.stick.iterdir()}
    site.write("site.yml", json.dumps({"tasks": [task]}))
    refused = site.stage()
    assert (refused.returncode, refused.stdout) == (2, "")
    assert {file: file.read_bytes() for file in site.stick.iterdir()} == earlier
    assert site.stage("-t", "first").returncode == 0
