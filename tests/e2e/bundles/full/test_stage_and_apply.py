"""The expensive tests of ``../test_stage_and_apply.py``."""

import json
import os
import shutil
import signal
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from preflight.module_support.base import REBOOT_NOTE
from preflight.system.boot import boot_id
from tests.e2e.bundles.test_stage_and_apply import (
    ARCH,
    HOSTS,
    apply,
    stage_and_apply,
    with_secrets,
    written,
)
from tests.e2e.bundles.test_stage_and_apply import site as site
from tests.support.command import PLUGINS
from tests.support.preloaded import HEADLESS
from tests.support.waiting import wait_until


def test_tags_and_variables_work_as_in_any_run(site):
    site.stage("-t", "lobby")
    argv = "apply", "--bundle", site.lobby, "-t", "lobby"
    assert site.run(*argv, "--tags", "copy").returncode == 0
    assert not (site.out / "words").exists()
    assert site.run(*argv, "-e", "greeting=moin").returncode == 0
    assert (site.out / "words").read_text() == "moin lobby\n"


def test_zipapp_needs_only_python_and_no_network(site):
    site.stage("--with-engine")
    offline = ("unshare", "--net") if os.getuid() == 0 else ("unshare", "--user", "--net")
    bare = *offline, sys._base_executable, "-S", site.stick / "preflight.pyz"
    result = site.run("apply", "-t", "cinema", program=bare)
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "words").read_text() == "hello cinema\n"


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


def test_without_inventory_the_bundle_applies_under_any_host_name(site):
    site.write("preflight.yml", "")
    assert site.stage().stdout.endswith(f"site-localhost-linux-{ARCH}.zip\n")
    assert site.run("apply", "--bundle", site.stick).returncode == 0
    assert (site.out / "words").read_text() == "hello localhost\n"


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


def test_key_on_the_command_line_is_not_saved(site):
    key = with_secrets(site, "a")
    stage_and_apply(site, [{"file": {"content": "secret:a", "dest": "a"}}])
    assert apply(site, "--secret-identity", key).returncode == 0
    saved = [file for file in site.home.parent.rglob("*") if file.is_file()]
    assert "request.json" in {file.name for file in saved}
    assert [file for file in saved if key.encode() in file.read_bytes()] == []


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
