"""Every example in a command's ``--help`` runs, and does what its description says.

``CHECKS`` has a check for each example. The check gets a new project and the line to type.
"""

import json
import os
import shutil
import signal
import socket
from contextlib import contextmanager

import pytest
from PIL import Image

from preflight_tui.command.examples import EXAMPLES
from tests.support.command import RunningCommand
from tests.support.git_server import git_server
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import ssh_key
from tests.support.site import sh
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import accounts_skip_reason, sshd
from tests.support.usage import GROUPS, ExampleProject, arguments
from tests.support.waiting import TIMEOUT_S
from tests.support.webhook import webhook
from tests.support.x11 import DRAW_GRID, XVFB, assert_shows_grid

LINES = [line for examples in EXAMPLES.values() for line in examples]
LOBBY = ("lobby-1", "lobby-2")
BUNDLE = "dist/bundles/site-shop-linux-amd64.zip"
PARAMS = """--params '{"path": "/tmp/motd"}'"""


@pytest.mark.full_except(
    "preflight bundle show dist/bundles/site-shop-linux-amd64.zip",
    "preflight help",
    "preflight changes -t lobby --since 7d",
    "preflight inventory list --output json",
    "preflight wake",
    "preflight plugin fetch",
    "preflight attach 7f3a",
    "preflight action list",
    "preflight plugin sdk",
)
@pytest.mark.parametrize("line", LINES)
async def test_example(tmp_path, line):
    assert line in CHECKS, "add a check for this example to CHECKS"
    if (pending := CHECKS[line](ExampleProject(tmp_path), line)) is not None:
        await pending


def test_every_check_belongs_to_an_example():
    assert set(CHECKS) <= set(LINES)


def prints(*texts, after=(), without=(), code=0, into=None):
    """Return a check of the output, or of the file ``into``. ``after`` prepares the project."""

    def check(project, line):
        for prepare in after:
            prepare(project)
        output = project.type(line, code=code)
        text = project.read(into) if into else output
        assert [wanted for wanted in texts if wanted not in text] == [], text
        assert [unwanted for unwanted in without if unwanted in text] == [], text

    return check


def creates(pattern, *names, after=()):
    """Return a check that exactly these files match a pattern after the example."""

    def check(project, line):
        for prepare in after:
            prepare(project)
        project.type(line)
        found = {path.relative_to(project.folder) for path in project.folder.glob(pattern)}
        assert set(map(str, found)) == set(names)

    return check


def opens_console(*texts, after=(), code=0):
    """Return a check that the console shows these texts."""

    def check(project, line):
        for prepare in after:
            prepare(project)
        with project.console(line, code=code) as terminal:
            terminal.sees(*texts)

    return check


# Playbooks and runs


def applied(project):
    project.apply("--run-id", "monday-7f3a")


def edited(project):
    project.edit("site.yml", "Hello", "Goodbye")


def with_warning(project):
    project.standard_playbook({"name": "Volume", "debug": {"msg": "{target.name}"}})


def failed(project):
    project.standard_playbook({"name": "Gate", **sh("test -e open")})
    project.apply("--run-id", "monday-7f3a", code=1)
    project.write("open", "")


def written(targets, files=("welcome.txt", "volume.conf"), after=()):
    names = [f"out/{target}/{file}" for target in targets for file in files]
    return creates("out/*/*", *names, after=after)


def begins_the_tour(project, line):
    with project.console(line, code=1) as terminal:  # the code of the rollout, which halts
        terminal.sees("Tour 1/3", "so the rollout stopped")
        terminal.keys("Escape")
        terminal.sees("screen check failed")


def saves_a_review(project, line):
    project.type(line)
    assert project.written() == set()
    project.run("apply", "--reviewed", "review.json")
    assert {name.partition("/")[0] for name in project.written()} == set(LOBBY)


def reviews_first(project, line):
    with project.console(line) as terminal:
        terminal.sees("What would change", "0 of 6 changes selected")
    assert project.written() == set()


@contextmanager
def run_in_progress(project):
    """Hold an apply in its first task, until the file ``open`` exists."""
    project.standard_playbook({"name": "Gate", **sh("until test -e open; do sleep 0.05; done")})
    args = ["apply", "site.yml", "-t", "shop", "--run-id", "monday-7f3a"]
    with RunningCommand(project.folder, args, events=True) as apply:
        try:
            apply.wait_for("task_started")
            yield
        finally:
            project.write("open", "")
        assert apply.finish() == 0


def attaches_the_console(project, line):
    with run_in_progress(project), project.console(line) as terminal:
        terminal.sees("Gate")
        project.write("open", "")
        terminal.sees("FINISHED")


def attaches_as_text(project, line):
    with run_in_progress(project), RunningCommand(project.folder, arguments(line)) as attach:
        attach.until("monday-7f3a")
        project.write("open", "")
        attach.until("Volume changed")
        assert attach.finish() == 0


def with_slides(project):
    project.inventory(address="127.0.0.1", port=1)
    project.write("slides/Poster.png", "x")
    inputs = {"media_folder": "slides", "slideshow": True}
    project.playbook({"uses": "preflight/linux-kiosk", "with": inputs})


# Targets


def as_root(project):
    if os.getuid() != 0:
        pytest.skip("needs root: sudo would ask for a password")


def with_one_target(project):
    project.targets("shop")  # doctor waits three seconds on each


def with_logs(project):
    project.write("home/logs/player.log", "started")
    project.write("home/logs/notes.txt", "")


def captures(folder, targets, display):
    """Return a check against a real X server, which the sshd's namespace keeps apart."""

    async def check(project, line):
        if reason := accounts_skip_reason():
            pytest.skip(reason)
        with sshd() as server:
            key = str(server.key_file)
            project.inventory(
                address="127.0.0.1", port=server.port, username="plain", private_key=key
            )
            async with ssh_target(server, "plain") as kiosk:
                started = await kiosk.exec(
                    "set -e; cd; mkfifo ready\n"
                    f"setsid {XVFB} {display} -displayfd 3 3>ready </dev/null >/dev/null 2>&1 &\n"
                    f"read -r _ <ready; DISPLAY={display} {DRAW_GRID}"
                )
                assert started.exit_code == 0, started.error_text
                project.type(line)
        images = list((project.folder / folder).glob("*.png"))
        assert {path.stem for path in images} == set(targets)
        with Image.open(images[0]) as image:
            assert_shows_grid(image)

    return check


def watches_until_interrupted(project, line):
    applied(project)
    with RunningCommand(project.folder, arguments(line)) as watch:
        watch.until("3 up to date")
        watch.send(signal.SIGINT)
        assert watch.finish() == 130


def sends_a_test_alert(project, line):
    with webhook() as server:
        project.configure(watch={"alerts": {"technicians": {"webhook": server.url}}})
        assert "technicians: sent" in project.type(line)
    assert len(server.accepted) == 1


def wakes(targets):
    def check(project, line):
        with socket.socket(type=socket.SOCK_DGRAM) as card:
            card.bind(("127.0.0.1", 0))
            card.settimeout(TIMEOUT_S)
            broadcast = {"wake_broadcast": f"127.0.0.1:{card.getsockname()[1]}"}
            project.inventory(address="127.0.0.1", mac="02-00-00-00-00-0B", vars=broadcast)
            output = project.type(line)
            assert card.recv(200) == bytes.fromhex("ff" * 6 + "02000000000b" * 16)
        assert {name for name in GROUPS if name in output} == set(targets)

    return check


# Bundles


def staged(project):
    project.run("stage", "site.yml", "-t", "shop")


def signs(project, line):
    (project.folder / "home/.ssh").mkdir()
    project.write("signers", f"anna {ssh_key(project.folder / 'home/.ssh/id_ed25519')}\n")
    project.type(line)
    bundle = "--bundle", BUNDLE, "-t", "shop"
    assert "Welcome" in project.run("check", *bundle, "--signers", "signers")


# Secrets


def with_key(project):
    project.run("secret", "identity", "generate")


def with_secrets(project):
    for name in ("wifi", "tls-key"):
        project.write("value", f"the value of {name}")
        project.run("secret", "encrypt", name, "--from-file", "value")


def stores(name, value, after=()):
    def check(project, line):
        for prepare in after:
            prepare(project)
        project.type(line)
        assert project.run("secret", "show", name).strip() == value

    return check


def asks_for_the_value(project, line):
    command = PtyCommand(project.folder, line.split(), project.env)
    for prompt in ("Value of wifi: ", ": "):
        command.until(prompt)
        command.type("typed by hand\n")
    assert command.end() == 0, command.shown
    assert project.run("secret", "show", "wifi").strip() == "typed by hand"


def with_key_file(project):
    project.write("server.key", "the server's key")


def with_token(project):
    project.env["TOKEN"] = "a long token"


def with_editors(project):
    for editor in ("vi", "nano"):
        project.program(editor, f'echo "written in {editor}" > "$1"')


def rekeys(*names):
    def check(project, line):
        with_secrets(project)
        files = list(project.folder.glob("secrets/*.age"))
        before = {file: file.read_bytes() for file in files}
        project.type(line)
        assert {file.stem for file in files if file.read_bytes() != before[file]} == set(names)
        assert project.run("secret", "show", "wifi").strip() == "the value of wifi"

    return check


def prints_the_public_key(*flags):
    def check(project, line):
        public_key = project.run("secret", "identity", "generate", *flags).split()[1]
        assert project.type(line).strip() == public_key

    return check


# Actions and plugins


def with_plugin(project):
    project.run("plugin", "new", "motd")


def with_plain_pytest(project):
    project.env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"


def with_vendor_plugin(project):
    project.run("plugin", "new", "clock", "--dir", "vendor")


def with_recording(project):
    params = json.dumps({"path": str(project.folder / "motd")})
    project.run("plugin", "run", "motd", "--params", params, "--trace-wire", "wire.ndjson")


def with_changed_plugin(project):
    shutil.copytree(project.folder / "plugins", project.folder / "new")
    project.edit("new/preflight-plugin-motd", "is missing", "is absent")


def with_params_file(project):
    project.write("params.json", json.dumps({"path": f"{project.folder}/motd", "content": "Hi"}))


def pins_from_git(kind, *, updates):
    """Return a check of ``action fetch`` or ``plugin fetch``. The tag moves if it ``updates``."""

    def check(project, line):
        with git_server(project.folder / "server") as server:
            server.configure(project.folder / "home")
            source, folder = f"{server.host}/museum/shared/cms@v1", "server/museum/shared.git/cms"
            server.commit("museum/shared", {"cms/action.yml": "tasks: [{debug: {msg: hi}}]\n"})
            if kind == "action":
                project.playbook({"uses": source})
            else:
                project.run("plugin", "new", "cms", "--dir", folder)
                project.configure(plugins={"cms": source})
            commit = server.commit("museum/shared", {}, tag="v1")
            if updates:
                project.type(line.removesuffix(" --update"))
                commit = server.commit("museum/shared", {"README": "new"}, tag="v1")
            project.type(line)
        assert commit in project.read("preflight.lock")

    return check


def with_schemas_folder(project):
    (project.folder / "schemas").mkdir()


def completes(shell, before, query):
    def check(project, line):
        if shutil.which(shell) is None:
            pytest.skip(f"not installed: {shell}")
        assert "_preflight" in project.type(f"{before} {line} && {query}", shell=shell)

    return check


CHECKS = {
    "preflight init signage": creates("signage/*.yml", "signage/preflight.yml", "signage/site.yml"),
    "preflight init museum --example": prints("museum", into="museum/README.md"),
    "preflight-tui demo": begins_the_tour,
    "preflight-tui demo failures": opens_console("FINISHED WITH FAILURES", code=1),
    "preflight demo": prints("OK in", "exit 0"),
    "preflight help rotate the screen": prints("rotat"),
    "preflight help file": prints("`dest`", "`content`"),
    "preflight help": prints("get started:", "CONTENTS"),
    "preflight validate site.yml": prints("warning", "site.yml: ok", after=[with_warning]),
    "preflight validate site.yml --strict": prints("{target.name}", after=[with_warning], code=2),
    "preflight plan site.yml": prints("Welcome", "Volume", *GROUPS),
    "preflight plan site.yml -t lobby --tags content": prints(
        "Volume  (skipped by tags)", *LOBBY, without=["shop"]
    ),
    "preflight check site.yml": prints("Welcome would change", "Volume would change"),
    "preflight check site.yml -t lobby --save review.json": saves_a_review,
    "preflight check site.yml --exit-code": prints("Goodbye", after=[applied, edited], code=4),
    "preflight apply site.yml": written(GROUPS),
    "preflight apply site.yml -t lobby --tags content": written(LOBBY, ["welcome.txt"]),
    "preflight-tui apply site.yml --review": reviews_first,
    "preflight health site.yml": prints(*(f"{name} health: healthy" for name in GROUPS)),
    "preflight health site.yml -t lobby": prints("lobby-2 health: healthy", without=["shop"]),
    "preflight retry": written(GROUPS, after=[failed]),
    "preflight retry 7f3a -t lobby-1": written(["lobby-1"], after=[failed]),
    "preflight runs": prints("monday-7f3a", after=[applied]),
    "preflight runs --output json": prints('"run": "monday-7f3a"', after=[applied]),
    "preflight changes -t lobby --since 7d": prints(
        "Welcome", "lobby-1", without=["shop"], after=[applied]
    ),
    "preflight changes welcome.txt": prints("Welcome", without=["Volume"], after=[applied]),
    "preflight changes --since 30d --output csv > changes.csv": prints(
        ",Welcome,", after=[applied], into="changes.csv"
    ),
    "preflight-tui attach": attaches_the_console,
    "preflight attach 7f3a": attaches_as_text,
    "preflight replay": prints("monday-7f3a", "Welcome changed", after=[applied]),
    "preflight-tui replay 7f3a": opens_console("FINISHED", "Welcome", after=[applied]),
    "preflight replay --output junit > report.xml": prints(
        "<testsuite", "Welcome", after=[applied], into="report.xml"
    ),
    "preflight status": prints("3 healthy", "3 up to date", after=[applied]),
    "preflight status lobby --exit-code": prints(
        *LOBBY, "to check", without=["shop"], after=[applied, edited], code=1
    ),
    "preflight status --output html > status.html": prints(
        "<html", *GROUPS, after=[applied], into="status.html"
    ),
    "preflight slides": prints("Should show", "Poster.png", after=[with_slides]),
    "preflight slides --at '2027-03-02 14:30'": prints(
        "2 March 2027 at 14:30", "Poster.png", after=[with_slides]
    ),
    "preflight state show": prints("Welcome", *GROUPS, after=[applied]),
    "preflight state show lobby-1": prints("Welcome", without=["shop"], after=[applied]),
    "preflight state diff site.yml": prints("Welcome", without=["Volume"], after=[applied, edited]),
    "preflight state diff site.yml -t lobby-1 --all": prints(
        "Welcome", "Volume", without=["shop"], after=[applied, edited]
    ),
    "preflight inventory list": prints(*GROUPS, "ADDRESS", "GROUPS"),
    "preflight inventory list --output json": prints('"name": "shop"'),
    "preflight inventory show lobby-1": prints("local", "room", "hall"),
    "preflight inventory show lobby-1 --output json": prints('"hall"'),
    "preflight facts lobby-1": prints("hostname", without=["shop"]),
    "preflight facts --fact os.version,memory": prints("OS.VERSION", "MEMORY", *GROUPS),
    "preflight facts --output csv > facts.csv": prints("hostname", "shop,", into="facts.csv"),
    "preflight doctor lobby-1": prints("lobby-1 (local)", "exit 0", without=["shop"]),
    "preflight doctor > doctor.txt": prints(
        "shop (local)", "exit 0", after=[with_one_target], into="doctor.txt"
    ),
    "preflight exec -t lobby --read-only -- df -h /": prints(
        "Mounted on", *LOBBY, without=["shop"]
    ),
    "preflight exec -t all --become -- whoami": prints(
        "lobby-1, lobby-2, shop: root", after=[as_root]
    ),
    """preflight exec -t lobby --module stat --params '{"path": "/etc/hosts"}'""": prints(
        '"exists": true', *LOBBY
    ),
    "preflight fetch -t lobby-1 /etc/hosts": creates(
        "fetched/**/hosts", "fetched/lobby-1/etc/hosts"
    ),
    "preflight fetch -t all '~/logs/*.log' --dir logs": creates(
        "logs/*/logs/*", *(f"logs/{name}/logs/player.log" for name in GROUPS), after=[with_logs]
    ),
    "preflight screenshot": captures(".preflight/screenshots", GROUPS, ":191"),
    "preflight screenshot lobby --dir shots": captures("shots", LOBBY, ":192"),
    "preflight watch": prints("3 up to date", after=[applied]),
    "preflight watch --every 5m": watches_until_interrupted,
    "preflight watch --test-alerts": sends_a_test_alert,
    "preflight wake": wakes(GROUPS),
    "preflight wake lobby": wakes(LOBBY),
    "preflight stage site.yml": creates(
        "dist/bundles/*.zip", *(BUNDLE.replace("shop", name) for name in GROUPS)
    ),
    "preflight stage site.yml -t lobby-1 --bundle-output-dir usb": creates(
        "**/*.zip", "usb/site-lobby-1-linux-amd64.zip"
    ),
    "preflight stage site.yml --sign ~/.ssh/id_ed25519": signs,
    f"preflight bundle show {BUNDLE}": prints("shop", "linux", after=[staged]),
    f"preflight bundle show {BUNDLE} --output json": prints('"shop"', after=[staged]),
    "preflight secret list": prints("secrets/wifi.age", after=[with_secrets]),
    "preflight secret list --output json": prints('"name": "wifi"', after=[with_secrets]),
    "preflight secret encrypt wifi": asks_for_the_value,
    "preflight secret encrypt tls-key --from-file server.key": stores(
        "tls-key", "the server's key", after=[with_key_file]
    ),
    """printf %s "$TOKEN" | preflight secret encrypt token --from-stdin""": stores(
        "token", "a long token", after=[with_token]
    ),
    "preflight secret edit wifi": stores("wifi", "written in vi", [with_secrets, with_editors]),
    "VISUAL=nano preflight secret edit wifi": stores(
        "wifi", "written in nano", after=[with_secrets, with_editors]
    ),
    "preflight secret show wifi": prints("the value of wifi", after=[with_secrets]),
    "preflight secret show tls-key > server.key": prints(
        "the value of tls-key", after=[with_secrets], into="server.key"
    ),
    "preflight secret rekey": rekeys("wifi", "tls-key"),
    "preflight secret rekey wifi": rekeys("wifi"),
    "preflight secret identity generate": prints(".config/preflight/key.txt", "\nage1"),
    "preflight secret identity generate --out ~/ci-key.txt": prints(
        "AGE-SECRET-KEY-", after=[with_key], into="home/ci-key.txt"
    ),
    "preflight secret identity recipient": prints_the_public_key(),
    "preflight secret identity recipient ~/ci-key.txt": prints_the_public_key(
        "--out", "~/ci-key.txt"
    ),
    "preflight action list": prints("preflight/linux-kiosk"),
    "preflight action list --output json": prints('"preflight/linux-kiosk"'),
    "preflight action info preflight/linux-kiosk": prints("url", "uses: preflight/linux-kiosk"),
    "preflight action info preflight/linux-kiosk --output json": prints('"inputs"', '"url"'),
    "preflight action fetch site.yml": pins_from_git("action", updates=False),
    "preflight action fetch site.yml --update": pins_from_git("action", updates=True),
    "preflight plugin list": prints("motd", "0.1.0", after=[with_plugin]),
    "preflight plugin list --plugin-dir vendor": prints(
        "motd", "clock", after=[with_plugin, with_vendor_plugin]
    ),
    "preflight plugin info motd": prints("the file's content", after=[with_plugin]),
    "preflight plugin info vendor/preflight-plugin-clock": prints(
        "clock", "the file's content", after=[with_vendor_plugin]
    ),
    "preflight plugin verify motd": prints(
        "requirements passed", "params generated", after=[with_plugin]
    ),
    f"preflight plugin verify motd {PARAMS}": prints(
        "requirements passed", without=["params generated"], after=[with_plugin]
    ),
    "preflight plugin new motd": creates(
        "plugins/*", "plugins/preflight-plugin-motd", "plugins/test_motd.py"
    ),
    "preflight plugin new motd --language node": prints(
        "#!/usr/bin/env node", into="plugins/preflight-plugin-motd"
    ),
    f"preflight plugin run motd {PARAMS}": prints(
        "/tmp/motd", "nothing is changed", after=[with_plugin]
    ),
    "preflight plugin run motd -t lobby-1 --params params.json --apply": prints(
        "Hi", after=[with_plugin, with_params_file], into="motd"
    ),
    "preflight plugin sdk": prints("preflight_sdk"),
    """PYTHONPATH="$(preflight plugin sdk)" python3 -m pytest plugins""": prints(
        " passed", after=[with_plugin, with_plain_pytest]
    ),
    "preflight plugin fetch": pins_from_git("plugin", updates=False),
    "preflight plugin fetch cms --update": pins_from_git("plugin", updates=True),
    "preflight plugin lock": prints("motd", after=[with_plugin], into="plugins.lock"),
    "preflight plugin lock motd": prints("motd", after=[with_plugin], into="plugins.lock"),
    "preflight plugin replay wire.ndjson --plugin motd": prints(
        "no difference", after=[with_plugin, with_recording]
    ),
    "preflight plugin replay wire.ndjson --plugin new/preflight-plugin-motd": prints(
        "is absent", after=[with_plugin, with_recording, with_changed_plugin], code=1
    ),
    "preflight schema config > schemas/config.json": prints(
        '"inventory"', after=[with_schemas_folder], into="schemas/config.json"
    ),
    "preflight schema playbook --plugins > schemas/playbook.json": prints(
        '"motd"', after=[with_schemas_folder, with_plugin], into="schemas/playbook.json"
    ),
    "source <(preflight completion bash)": completes("bash", "", "complete -p preflight"),
    "source <(preflight completion zsh)": completes(
        "zsh", "autoload -U compinit; compinit -uD;", "echo $_comps[preflight]"
    ),
}
