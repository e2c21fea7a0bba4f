"""Run every command shown in README.md and docs/ against a fresh installation.

New commands are run automatically unless ``EXCLUDED`` lists them. Output is compared with the
lines below the command on the page, and with ``EXPECTED_OUTPUT``.
"""

from __future__ import annotations

import platform
import re
from shlex import quote

import pytest

from tests.support.pages import (
    PAGES,
    DocumentedCommand,
    Sandbox,
    commands,
    files,
    pattern_of,
    sandbox_skip_reason,
)

pytestmark = pytest.mark.xdist_group("pages")

INSTALL = "uv tool install ."

EXCLUDED = {
    r"preflight wake.*": "broadcasts to the network; see test_wake.py",
    r"preflight screenshot.*": "needs a display; see ssh/test_screenshot.py",
    r"preflight watch --every .*": "runs forever; see test_watch.py",
    r"preflight changes (-t lobby|--since 63d0) .*": "names runs that the page has made up",
    r"preflight(-tui)? attach": "needs a run in progress",
    r"preflight doctor .* --modules": "creates accounts and services; see ssh/test_doctor.py",
    r"(uv lock --script|pip) .*": "needs a package registry",
    r"esbuild .*|chmod .*-browser_policy": "needs npm packages; see plugins/test_node_recipe.py",
    r"preflight stage .* --python .*": "needs a Windows Python; see test_windows_stick.py",
    r"preflight apply --bundle site-lobby-windows-.*": "see bundles/test_preflight_bundles.py",
    r"preflight exec -t lobby -- uname -s": "see debian13/test_tutorial.py",
    r"git (lfs |add \.(gitattributes|lfsconfig)|.*/mnt/nas/).*": "see modules/test_git_lfs.py",
    r"preflight (apply cms.yml|stage cms.yml .*|plugin run cms .*|apply .* key.txt)": (
        "needs a CMS; see ssh/test_cms_plugin.py"
    ),
    r"preflight (\w+ exhibits.yml.*|\w+ -t minerals .*)": "see vm/test_app.py",
    r"preflight fetch -t all 'C:.*": "needs a Windows PC; see fetch/test_fetch.py",
    r"preflight exec .* wlopm": "see debian13/test_kiosk_hours.py",
    r"preflight exec -t cinema .* preflight-app status": "see vm/test_kiosk_resolution.py",
    r"preflight exec .* preflight-app restart browser": "see apps/test_page_keeper.py",
    r"preflight exec .* journalctl .*": "needs systemd",
    r"sudo systemctl restart preflight-slides.service": "see test_unattended.py",
    r"PYTHONPATH=.* uv run .*": "needs a package registry; see plugins/test_testing_recipe.py",
    r"preflight apply roles\.yml": "see jobs/test_ansible_guide.py",
    r"uv run pytest": "runs these tests",
    r"uv tool install \.": "already run to set up the sandbox",
    r"uv tool install --python .*": "is for a Mac, and downloads a Python",
    r"uv tool uninstall .*": "would take preflight from the other pages",
    r"qemu-system-x86_64 .*": "needs a disk from the installer of Debian",
    r"python (tests/bench/|-m tests\.bench\.).*": "slow benchmark",
    r"preflight(-tui)? (--no-ui|exec|fetch|plan|validate)": "incomplete command",
}
"""Patterns of commands that are not run, with the reason."""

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

QUIT_DEMO = (1, "so the rollout stopped", "q", "so no other kiosk changed", "q")

INTERACTIVE = {
    "uv run --no-dev preflight-tui demo": QUIT_DEMO,
    "preflight-tui": (0, "lobby-1", "q"),
    "preflight-tui demo": QUIT_DEMO,
    "preflight-tui demo --probe 60": (130, "probing: 1 s", "c", " Cancel ", "C", "CANCELLED", "qq"),
    "preflight-tui apply site.yml": (0, "FINISHED", "q"),
    "preflight-tui apply site.yml -t lobby": (0, "FINISHED", "q"),
    "preflight-tui apply --review site.yml": (0, "FINISHED", "q"),
    "preflight secret encrypt db": (*(0, ": ", "rosebud\r", "again: ", "rosebud\r"),),
    "preflight secret encrypt NAME": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt kiosk": (*(0, ": ", "rosebud\r", "again: ", "rosebud\r"),),
    "preflight secret encrypt windows-login": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt login": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt chat-hook": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt kiosk-password": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
}
"""Interactive commands: the exit code, then alternating expected text and keys to press."""

EXPECTED_OUTPUT = {
    "preflight demo": r"tasks \d+ ok, \d+ skipped; exit 0\n$",
    "preflight validate site.yml": r"^site.yml: ok; targets 1, tasks 3\n$",
    "preflight plan site.yml": r"1 .* Folder\n.* 2 .*\n.* 3 .*\n$",
    "preflight check site.yml": r"to lobby(-1)?\n(?s:.*); tasks 1 ok, 2 would change; exit 0\n$",
    "preflight apply --reviewed seen.json": r"tasks 3 changed; exit 0\n$",
    "preflight apply --reviewed films.json": r"tasks 1 changed; exit 0\n$",
    "preflight check site.yml -t cinema": r"to cinema\n",
    "preflight watch": r"1 up to date",
    "preflight health site.yml": r"health: healthy\n",
    "python3 /media/stick/preflight.pyz apply": r"tasks 3 changed; exit 0\n$",
    "preflight replay": r"tasks 3 changed; exit 0\n$",
    "preflight plugin info ini": r"status +ready\n",
    "preflight plugin info pjlink": r"status +ready\n",
}
"""Patterns for output that a page describes in prose."""

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), "")
LOCAL_INVENTORY = f"""
inventory:
  hosts: [{{name: lobby, transport: local, platform: {{os: linux, arch: {ARCH}}}}}]
"""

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
ADD_FILM = "mkdir -p films /srv/films && echo film >films/day.mp4"
MOTD = dict(files("docs/plugins/write-a-plugin.md"))["preflight-plugin-motd"]
ADD_SIGN = """
    mkdir slides && touch slides/map.png && rm -f players.yml &&
    echo 'tasks: [{uses: preflight/linux-kiosk, with: {media_folder: slides}}]' >site.yml
"""
"""Only for a page that applies nothing."""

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


@pytest.fixture(scope="module")
def sandbox(tmp_path_factory: pytest.TempPathFactory) -> Sandbox:
    if reason := sandbox_skip_reason():
        pytest.skip(reason)
    sandbox = Sandbox(tmp_path_factory.mktemp("sandbox"))
    sandbox.install(INSTALL)
    return sandbox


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


def test_tables_have_no_stale_entries() -> None:
    examples = [entry.command for page in PAGES for entry in commands(page)]
    assert INSTALL in examples
    assert [
        entry for entry in EXCLUDED if not any(re.fullmatch(entry, command) for command in examples)
    ] == []
    assert {*INTERACTIVE, *EXPECTED_OUTPUT} <= set(examples)


@pytest.mark.full_except(
    "README.md",
    "docs/README.md",
    "docs/guides/health.md",
    "docs/reference/linux-actions.md",
    "docs/reference/modules.md",
    "docs/reference/secrets.md",
    "docs/reference/templates.md",
    "docs/reference/windows.md",
    "docs/start/install.md",
)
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
