"""The expensive tests of ``../test_pages.py``."""

from __future__ import annotations

import platform
import re
from shlex import quote

import pytest

from tests.e2e.manual.test_pages import EXCLUDED, EXPECTED_OUTPUT, INSTALL, INTERACTIVE
from tests.e2e.manual.test_pages import pytestmark as pytestmark
from tests.support.pages import (
    PAGES,
    DocumentedCommand,
    Sandbox,
    blocks,
    commands,
    files,
    pattern_of,
    sandbox_skip_reason,
)

KIOSK_PAGES = {
    "README.md": "see debian13/test_readme.py",
    "docs/guides/public-kiosk.md": "see debian13/test_kiosk.py",
    "docs/start/tutorial.md": "see debian13/test_tutorial.py",
    "docs/start/windows-kiosk.md": "see windows/test_kiosk.py",
}
"""Pages whose ``site.yml`` is not run, because it would make this machine a kiosk."""

SUBSTITUTIONS = {
    "uv run --no-dev ": "",  # the sandbox's installation has no development tools either
    " | source": "",  # fish syntax
    " | Out-String | Invoke-Expression": "",  # PowerShell syntax
    "--soak 2m": "--soak 1s",
    "site.yml --waves 1,rest": "site.yml --soak 0 --waves 1,rest",
    "--bundle FILE --signers": "--bundle dist/bundles/*.zip --signers",
    "--bundle FILE": "--bundle /media/stick/*.zip",
    "/runs/ID": "/runs/*",
    "replay RUN": "replay last",
    "new NAME": "new mine",
    "action info NAME": "action info preflight/linux-browser",
    "TARGET": "lobby",
    "COMMAND": "apply",
}

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), "")

PLAYBOOK = """
tasks:
  - name: Folder
    directory: {path: /tmp/signage}
  - name: Greeting
    file: {dest: /tmp/signage/hello.txt, content: "Welcome to {{ target.name }}\\n"}
  - name: List the folder
    when: facts.os.family == 'linux'
    shell: {script: ls /tmp/signage | sort}
"""
"""The ``site.yml`` of the pages that do not show their own."""

ADD_FILM = "mkdir -p films /srv/films && echo film >films/day.mp4"
MOTD = dict(files("docs/plugins/write-a-plugin.md"))["preflight-plugin-motd"]
ADD_SIGN = """
    mkdir slides && touch slides/map.png && rm -f players.yml &&
    echo 'tasks: [{uses: preflight/linux-kiosk, with: {media_folder: slides}}]' >site.yml
"""
"""Only for a page that applies nothing."""


@pytest.fixture(scope="module")
def sandbox(tmp_path_factory: pytest.TempPathFactory) -> Sandbox:
    if reason := sandbox_skip_reason():
        pytest.skip(reason)
    sandbox = Sandbox(tmp_path_factory.mktemp("sandbox"))
    sandbox.install(INSTALL)
    return sandbox


def test_example_museum_is_set_up_from_an_installation_and_shared(sandbox: Sandbox) -> None:
    sandbox.reset()
    copy, secrets, validate = blocks("docs/example/README.md", "sh")
    typed_secrets = re.sub(
        r"(preflight secret encrypt \S+)", r"echo http://127.0.0.1:9 | \1 --from-stdin", secrets
    )
    prepare = "rm -f ~/.config/preflight/key.txt; mkdir ~/Videos; echo film >~/Videos/day.mp4\n"
    clone = """
        git init -q && git add . && git -c user.name=Me -c user.email=me@localhost commit -qm Start
        git clone -q . ~/colleague
        cd ~/colleague
        test ! -e films/day.mp4
    """
    result = sandbox.run(f"set -e\n{prepare}{copy}{typed_secrets}{validate}{clone}{validate}")
    assert result.code == 0, result.out + result.err
    assert result.out.count("site.yml: ok; targets 8") == 2


def test_example_inventories_load(sandbox: Sandbox) -> None:
    """Their hosts do not exist, so they are only listed."""
    examples = [text for page in PAGES for text in blocks(page, "yaml") if "\n  hosts:\n" in text]
    assert len(examples) >= 4
    for text in examples:
        (sandbox.workdir / "preflight.yml").write_text(text, encoding="utf-8")
        names = re.findall(r"- \{?name: ([\w-]+)", text)
        listed = sandbox.run("preflight inventory list")
        assert [line.split()[0] for line in listed.out.splitlines()[1:]] == names, listed.err


LOCAL_INVENTORY = f"""
inventory:
  hosts: [{{name: lobby, transport: local, platform: {{os: linux, arch: {ARCH}}}}}]
"""

MUSEUM = {
    "preflight.yml": f"""
inventory:
  groups: {{browsers: {{}}, players: {{}}}}
  hosts:
    - {{name: lobby-1, transport: local, groups: [browsers], platform: {{os: linux, arch: {ARCH}}}}}
    - {{name: cinema, transport: local, groups: [players]}}
""",
    "site.yml": f"targets: browsers{PLAYBOOK}",
    "players.yml": """
targets: players
tasks: [{tags: films, sync: {src: films, dest: /tmp/films}}]
""",
}
"""The project of the guides: the museum's names, on this machine.

debian13/test_museum.py runs its real playbooks.
"""

SETUP = {
    "docs/guides/slideshow.md": ADD_SIGN,
    "docs/reference/status.md": ADD_SIGN,
    "docs/start/upgrading.md": ADD_SIGN,
    "docs/start/how-it-works.md": "mkdir /tmp/signage",
    "docs/guides/network-sound-display.md": """
        ssh-keygen -q -N "" -f ~/tunnel && preflight secret identity generate --out key.txt &&
        echo rosebud | preflight secret encrypt wifi --from-stdin --identity key.txt
    """,
    "docs/guides/kiosk-content.md": ADD_FILM,
    "docs/guides/page-for-each-screen.md": "mkdir /tmp/signage",
    "docs/guides/raspberry-pi.md": f"{ADD_FILM} && cp players.yml pi.yml",
    "docs/guides/transfers.md": ADD_FILM,
    "docs/guides/watch.md": """
        echo 'watch: {alerts: {tickets: {command: [tee, ticket.json]}}}' >>preflight.yml &&
        rm players.yml && preflight apply site.yml""",
    "docs/guides/ci.md": """
        sed -i 's/name: cinema,/& out_of_service: repair,/' preflight.yml &&
        sed -i '/^targets:/d; /List the folder/,$d' site.yml &&
        git init -q && git config user.name Me && git config user.email me@localhost &&
        git add . && git commit -qm Start && git clone -q --bare . /tmp/origin.git &&
        git remote add origin /tmp/origin.git && git push -qu origin HEAD""",
    "docs/guides/go-back.md": """
        git init -q && git config user.name Me && git config user.email me@localhost &&
        git add . && git commit -qm Good && sed -i s/Welcome/Wlecome/ site.yml &&
        git commit -qam Bad && preflight apply site.yml""",
    "docs/guides/one-off-commands.md": f"""
        {ADD_FILM} && preflight apply players.yml && echo log >/srv/player.log""",
    "docs/guides/bundles.md": """
        mkdir -p ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 &&
        echo "me $(cat ~/.ssh/id_ed25519.pub)" >allowed_signers""",
    "docs/plugins/cms-plugin.md": """
        mkdir plugins && mv preflight-plugin-* plugins &&
        preflight secret identity generate --out key.txt &&
        for name in cms sudo; do
            echo rosebud | preflight secret encrypt $name --from-stdin --identity key.txt
        done""",
    "docs/guides/health.md": "echo 'health: [{shell: {cmd: test, args: [-d, /]}}]' >>site.yml",
    "docs/guides/waves.md": "echo 'health: [{shell: {cmd: test, args: [-d, /]}}]' >>site.yml",
    "docs/plugins/write-a-plugin.md": "mkdir plugins && mv preflight-plugin-* plugins",
    "docs/plugins/verify.md": f"""
        mkdir plugins && printf %s {quote(MOTD)} >plugins/preflight-plugin-motd &&
        chmod 755 plugins/*""",
}
"""Setup that a page assumes, in addition to ``PLAYBOOK`` and a local target."""


def _is_excluded(page: str, command: str) -> bool:
    if page == "docs/internals/designs.md":  # see test_designs.py
        return command not in INTERACTIVE
    if page == "docs/guides/common-tasks.md":  # see test_common_tasks.py
        return True
    if page == "docs/guides/run-ansible.md":  # see tests/jobs/full/test_ansible_guide.py
        return True
    if page in KIOSK_PAGES and "site.yml" in command:
        return True
    return any(re.fullmatch(pattern, command) for pattern in EXCLUDED)


def _runnable(page: str) -> list[DocumentedCommand]:
    return [example for example in commands(page) if not _is_excluded(page, example.command)]


@pytest.mark.parametrize("page", [page for page in PAGES if _runnable(page)])
def test_commands_behave_as_documented(sandbox: Sandbox, page: str) -> None:
    sandbox.reset()
    is_guide = page.startswith("docs/guides/")
    sandbox.hostname = "lobby-1" if is_guide else "lobby"
    project = MUSEUM if is_guide else {"preflight.yml": LOCAL_INVENTORY}
    for name, text in [("site.yml", PLAYBOOK), *files(page), *project.items()]:
        (sandbox.workdir / name).parent.mkdir(parents=True, exist_ok=True)
        (sandbox.workdir / name).write_text(text, encoding="utf-8")
    assert sandbox.run("rm -f ~/.config/preflight/key.txt").code == 0  # of an earlier page
    assert sandbox.run(SETUP.get(page, "true")).code == 0
    for example in _runnable(page):
        command = example.command
        for word, replacement in SUBSTITUTIONS.items():
            command = command.replace(word, replacement)
        if example.command in INTERACTIVE:
            code, *dialogue = INTERACTIVE[example.command]
            terminal = sandbox.start_interactive(command)
            for prompt, keys in zip(dialogue[::2], dialogue[1::2], strict=True):
                terminal.until(prompt)
                terminal.type(keys)
            assert terminal.end() == code, f"{command}\n{terminal.shown[-3000:]}"
            assert example.output in terminal.shown.replace("\r\n", "\n")
        elif " made in " in example.output:  # only a terminal gets the report's totals
            terminal = sandbox.start_interactive(f"TERM=xterm NO_COLOR=1 CI= {command}")
            assert terminal.end() == 0, f"{command}\n{terminal.shown[-3000:]}"
            assert re.search(pattern_of(example.output), terminal.shown.replace("\r\n", "\n"))
        else:
            result = sandbox.run(command)
            assert result.code == 0, f"{command}\n{result.out}{result.err}"
            assert re.search(pattern_of(example.output), result.out), f"{command}\n{result.out}"
            assert re.search(EXPECTED_OUTPUT.get(example.command, ""), result.out), (
                f"{command}\n{result.out}"
            )
