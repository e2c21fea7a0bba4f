"""The mistakes of a new user: each error gives its cause and a fix, and the fix works.

Each row starts from a working project, whose playbook writes a page. It makes one mistake, runs
the command, follows the message, and runs the job again.
"""

from __future__ import annotations

import re
import shlex
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.command import Outcome, environment, preflight
from tests.support.sshd import PASSWORD, Sshd, sshd, sudo_skip_reason
from tests.support.waiting import TIMEOUT_S

CONFIG, SITE, PLUGIN = "preflight.yml", "site.yml", "plugins/preflight-plugin-page"
APPLY = "apply site.yml"
KEY = "~/.config/preflight/key.txt"

# Words such as <PAGE> are filled in from `Trial.values`.
LOCAL_HOST = "{name: lobby, transport: local, groups: [kiosks]}"
SSH_HOST = "{name: lobby, address: 127.0.0.1, port: <PORT>, username: free, private_key: key}"
INVENTORY = f"inventory:\n  groups:\n    kiosks: {{}}\n  hosts:\n    - {LOCAL_HOST}\n"
MODULE = "file:\n      dest: <PAGE>\n      content: Welcome"
PLAYBOOK = f"tasks:\n  - name: Page\n    {MODULE}\n"
SHEBANG = "#!/usr/bin/env python3\n"
PLUGIN_CODE = f"""{SHEBANG}from preflight_sdk import ApplyResult, CheckResult, serve

class Page:
    name = "page"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        return CheckResult(handle.get_optional_file(args["dest"]) is None, "the page")

    def apply(self, ctx, args, handle):
        handle.put_file(args["dest"], b"Welcome")
        return ApplyResult("written")

serve(Page)
"""


@dataclass
class Trial:
    """A user's project, and the folder in which the user types."""

    project: Path
    folder: Path
    values: dict[str, str]
    message: str = ""

    def fill(self, text: str) -> str:
        return re.sub(r"<([A-Z_]+)>", lambda found: self.values[found[1]], text)

    def preflight(self, line: str) -> Outcome:
        env = environment(self.project.parent)
        return preflight(self.folder, *shlex.split(self.fill(line)), env=env, alone=True)


Step = Callable[[Trial], None]


def write(name: str, text: str) -> Step:
    def step(trial: Trial) -> None:
        path = trial.project / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(trial.fill(text))

    return step


def edit(name: str, old: str, new: str) -> Step:
    def step(trial: Trial) -> None:
        path = trial.project / name
        text = path.read_bytes().decode()
        assert trial.fill(old) in text
        path.write_text(text.replace(trial.fill(old), trial.fill(new), 1))

    return step


def cd(name: str) -> Step:
    def step(trial: Trial) -> None:
        trial.folder = (trial.folder / name).resolve()
        trial.folder.mkdir(exist_ok=True)

    return step


def run(line: str, *, output_as: str = "") -> Step:
    """Run preflight. ``output_as`` keeps its output as a value for later steps."""

    def step(trial: Trial) -> None:
        done = trial.preflight(line)
        assert done.code == 0, done
        if output_as:
            trial.values[output_as] = done.out.strip()

    return step


def sh(script: str) -> Step:
    def step(trial: Trial) -> None:
        env = environment(trial.project.parent)
        command = ["sh", "-ec", trial.fill(script)]
        subprocess.run(command, cwd=trial.folder, env=env, check=True, timeout=TIMEOUT_S)

    return step


def paste(pattern: str) -> Step:
    """Run the command that ``pattern`` finds in the message, exactly as it is printed."""

    def step(trial: Trial) -> None:
        found = re.search(pattern, trial.message)
        assert found, trial.message
        program, _, arguments = found[0].partition(" ")
        (run(arguments) if program == "preflight" else sh(found[0]))(trial)

    return step


@dataclass(frozen=True)
class Mistake:
    """After the steps ``made``, ``command`` must fail with a message that contains ``says``.

    After the steps of the ``fix``, the command ``then`` (by default the same) must succeed. It must
    write the page, or else print ``prints``.
    """

    name: str
    says: str
    made: Sequence[Step] = ()
    command: str = APPLY
    fix: Sequence[Step] = ()
    then: str = ""
    prints: str = ""
    over_ssh: bool = False


def typed(name: str, wrong: str, says: str, right: str, prints: str = "") -> Mistake:
    """Return a mistake on the command line."""
    return Mistake(name, says, command=wrong, then=right, prints=prints)


def slip(
    name: str, file: str, right: str, wrong: str, says: str, before: Sequence[Step] = ()
) -> Mistake:
    """Return a mistake in a file, where the message leads back to the right text."""
    return Mistake(name, says, [*before, edit(file, right, wrong)], fix=[edit(file, wrong, right)])


def task(name: str, wrong: str, says: str, right: str, before: Sequence[Step] = ()) -> Mistake:
    """Return a mistake in the module of the playbook's task."""
    made = [*before, edit(SITE, MODULE, wrong)]
    return Mistake(name, says, made, fix=[edit(SITE, wrong, right)])


def remote(name: str, made: Sequence[Step], says: str, fix: Sequence[Step], **more: str) -> Mistake:
    """Return a mistake with a machine that is reached over SSH."""
    return Mistake(name, says, made, fix=fix, over_ssh=True, **more)


COMMAND_LINE = [
    Mistake(
        "folder above the project",
        "site.yml: cannot be read: No such file or directory; did you mean project/site.yml?",
        [cd("..")],
        then="apply project/site.yml",
    ),
    Mistake(
        "folder below the playbook",
        "did you mean ../site.yml?",
        [cd("site")],
        then="apply ../site.yml",
    ),
    Mistake(
        "exec outside the project",
        "preflight.yml was not found, so the target is this machine; change to your project's",
        [cd("..")],
        "exec -t lobby -- cp /dev/null <PAGE>",
        [cd("project")],
    ),
    typed("misspelt playbook", "apply stie.yml", "did you mean site.yml?", APPLY),
    typed("other extension", "apply site.yaml", "did you mean site.yml?", APPLY),
    typed("no extension", "apply site", "did you mean site.yml?", APPLY),
    typed(
        "inventory as playbook",
        "apply preflight.yml",
        "is not a playbook: keep your tasks in another file, such as site.yml",
        APPLY,
    ),
    typed("misspelt command", "aply site.yml", "'aply'; did you mean 'apply'?", APPLY),
    typed("run for apply", "run site.yml", "'run'; did you mean 'apply'?", APPLY),
    typed("playbook before command", "site.yml apply", "run preflight apply site.yml", APPLY),
    typed(
        "flag before command", f"-t lobby {APPLY}", "-t goes after the command", f"{APPLY} -t lobby"
    ),
    typed(
        "misspelt flag",
        f"{APPLY} --taget lobby",
        "did you mean '--target'?",
        f"{APPLY} --target lobby",
    ),
    typed("misspelt host", f"{APPLY} -t loby", "did you mean 'lobby'?", f"{APPLY} -t lobby"),
    typed("misspelt group", f"{APPLY} -t kiosk", "did you mean 'kiosks'?", f"{APPLY} -t kiosks"),
    typed(
        "unknown host",
        f"{APPLY} -t entrance",
        "'entrance': preflight inventory list shows their names",
        "inventory list",
        "lobby",
    ),
    typed("host after playbook", f"{APPLY} lobby", "write -t lobby", f"{APPLY} -t lobby"),
    typed(
        "host before playbook", "apply lobby site.yml", "write -t lobby", "apply -t lobby site.yml"
    ),
    typed(
        "hosts without commas",
        f"{APPLY} -t lobby kiosks",
        "with commas, as in -t lobby,kiosks",
        f"{APPLY} -t lobby,kiosks",
    ),
    typed(
        "variable without quotes",
        f"{APPLY} -e greeting=Good day",
        "as one word, as in -e 'name=two words'",
        f"{APPLY} -e 'greeting=Good day'",
    ),
    typed(
        "exec without dashes",
        "exec -t lobby uname -s",
        "put the command after --",
        "exec -t lobby -- uname -s",
        "Linux",
    ),
    typed(
        "exec of a program with -h",
        "exec -t lobby df -h /",
        "put the command after --",
        "exec -t lobby -- df -h /",
        "Filesystem",
    ),
    Mistake(
        "exec of a template",
        "add --template",
        [sh("touch <OUT>/lobby")],
        "exec -t lobby -- cp '<OUT>/{{ target.name }}' <PAGE>",
        then="exec -t lobby --template -- cp '<OUT>/{{ target.name }}' <PAGE>",
    ),
    Mistake(
        "fetch of a missing file",
        "check the path, for example by running ls with 'preflight exec'",
        [sh("touch <OUT>/app.log")],
        "fetch -t lobby <OUT>/ap.log",
        [run("exec -t lobby -- ls <OUT>")],
        "fetch -t lobby <OUT>/app.log",
        "lobby",
    ),
    typed(
        "exec without target",
        "exec -- uname",
        "required: -t/--target",
        "exec -t lobby -- uname",
        "Linux",
    ),
]

YAML = [
    slip(
        "tab",
        SITE,
        "  - name",
        "\t- name",
        "2:1: invalid YAML: tabs cannot be used for indentation: use spaces",
    ),
    slip(
        "key out of line",
        SITE,
        "\n    file:",
        "\n   file:",
        "3:4: invalid YAML: indent this line like the other keys of its item",
    ),
    slip(
        "no space after colon",
        SITE,
        "dest: /",
        "dest:/",
        "4:12: invalid YAML: add a space after the colon",
    ),
    slip("bare template", SITE, "Welcome", "{{ target.name }}", "a template must be in quotes"),
    task(
        "colon in value",
        f"{MODULE}: all",
        "a value that contains ': ' must be in quotes",
        "file: {dest: <PAGE>, content: 'Welcome: all'}",
    ),
    slip(
        "open quote",
        SITE,
        "content: Welcome",
        'content: "Welcome',
        "5:16: invalid YAML: the quote that begins here is never closed",
    ),
    slip("no dash", SITE, "  - name", "    name", "begin each entry with '- '"),
]

INVENTORIES = [
    Mistake(
        "host out of line",
        "6:3: invalid YAML: indent this line like the other list items",
        [write(CONFIG, INVENTORY + "  - {name: hall, transport: local}\n")],
        f"{APPLY} -t hall",
        [edit(CONFIG, "- {name: hall", "  - {name: hall")],
    ),
    slip(
        "undefined group",
        CONFIG,
        "\n  groups:\n    kiosks: {}\n",
        "\n",
        "is not defined; add it under inventory.groups",
    ),
    remote(
        "user for username",
        [edit(CONFIG, "username", "user")],
        "unknown key 'user'; did you mean 'username'?",
        [edit(CONFIG, "user", "username")],
    ),
    remote(
        "account in address",
        [edit(CONFIG, "127.0.0.1", "free@127.0.0.1")],
        "write only the host name or IP address, and set 'username' and 'port' separately",
        [edit(CONFIG, "free@", "")],
    ),
    remote(
        "address as target",
        [],
        "that is an address; did you mean 'lobby'?",
        [],
        command=f"{APPLY} -t 127.0.0.1",
        then=f"{APPLY} -t lobby",
    ),
]

BECOME = edit(SITE, "  - name: Page\n", "  - name: Page\n    become: true\n")
NEW_KEY = sh("rm key; ssh-keygen -q -N '' -t ed25519 -f key")
STORE_LOGIN = [write("typed", PASSWORD), run("secret encrypt login --from-file typed")]
ONLY_FOR_ROOT = sh("chmod 755 <OUT>")
SSH = [
    remote(
        "closed port",
        [edit(CONFIG, "<PORT>", "<CLOSED>")],
        "connection refused by 127.0.0.1:<CLOSED>: check the port, and that sshd is running",
        [edit(CONFIG, "<CLOSED>", "<PORT>")],
    ),
    remote(
        "wrong account",
        [edit(CONFIG, "free", "admin")],
        "as admin refused by 127.0.0.1:<PORT>; offered: 1 key; check username",
        [edit(CONFIG, "admin", "free")],
    ),
    remote(
        "wrong key",
        [NEW_KEY],
        "add your public key to that account's authorized_keys",
        [sh("cat key.pub >><AUTHORIZED>")],
    ),
    remote(
        "no key or password",
        [edit(CONFIG, "free, private_key: key", "asks")],
        "run `preflight secret encrypt login`, and give the host `password: secret:login`",
        [*STORE_LOGIN, edit(CONFIG, "asks", "asks, password: secret:login")],
    ),
    remote(
        "wrong password",
        [edit(CONFIG, "free, private_key: key", "asks, password: guess")],
        "offered: the password; check username and password",
        [*STORE_LOGIN, edit(CONFIG, "guess", "secret:login")],
    ),
    remote(
        "missing key",
        [sh("mkdir ~/.ssh; mv key ~/.ssh/id_ed25519")],
        "No such file or directory; correct private_key, or remove it to use your default keys",
        [edit(CONFIG, ", private_key: key", "")],
    ),
    remote(
        "readable key", [sh("chmod 644 key")], "is readable by others", [paste(r"chmod 600 \S+")]
    ),
    remote(
        "public key",
        [edit(CONFIG, "key}", "key.pub}")],
        "key.pub is a public key: use key",
        [edit(CONFIG, "key.pub", "key")],
    ),
    remote(
        "changed host key",
        [sh('mkdir ~/.ssh; echo "[127.0.0.1]:<PORT> $(ssh-keygen -yf key)" >~/.ssh/known_hosts')],
        "the host key of [127.0.0.1]:<PORT> has changed",
        [paste(r"ssh-keygen -R [^`]+")],
    ),
    remote(
        "sudo needs a password",
        [BECOME, edit(CONFIG, "free", "asks")],
        "as in 'vars: {become_password: secret:login}'",
        [*STORE_LOGIN, edit(CONFIG, "asks", "asks, vars: {become_password: secret:login}")],
    ),
    remote(
        "become as a flag",
        [ONLY_FOR_ROOT],
        "write 'become: true' in the playbook",
        [BECOME],
        command=f"{APPLY} --become",
        then=APPLY,
    ),
    remote(
        "file needs root",
        [ONLY_FOR_ROOT],
        "Permission denied; to run as root, set 'become: true' in the task",
        [BECOME],
    ),
    remote(
        "command needs root",
        [ONLY_FOR_ROOT, edit(SITE, MODULE, "shell: {cmd: touch, args: [<PAGE>]}")],
        "Permission denied (touch ended with exit code 1); if it needs root, set 'become: true'",
        [BECOME],
    ),
    remote(
        "exec needs root",
        [ONLY_FOR_ROOT],
        "or use exec --become",
        [],
        command="exec -t lobby -- touch <PAGE>",
        then="exec -t lobby --become -- touch <PAGE>",
    ),
    remote(
        "fetch needs root",
        [],
        "to read as root, add --become",
        [],
        command="fetch -t lobby /etc/sudoers",
        then="fetch -t lobby /etc/sudoers --become",
        prints="lobby",
    ),
    remote(
        "script is on the controller",
        [
            write("setup.sh", "#!/bin/sh\ntouch <PAGE>\n"),
            edit(SITE, MODULE, "shell: {cmd: ./setup.sh}"),
        ],
        "if it is on the controller, copy it with a 'file' task, and use its full path",
        [
            edit(SITE, "./setup.sh", "<OUT>/setup.sh"),
            edit(
                SITE,
                "tasks:",
                "tasks:\n  - file: {src: setup.sh, dest: <OUT>/setup.sh, mode: '0755'}",
            ),
        ],
    ),
]

OWN_PROGRAM = sh("printf '#!/bin/sh\\ntouch <PAGE>\\n' ><OUT>/publish; chmod +x <OUT>/publish")
REMOVE_LINK = "symlink: {path: <OUT>/x, ensure: absent}"
TASKS = [
    slip("misspelt module", SITE, "file:", "fiel:", "unknown key 'fiel'; did you mean 'file'?"),
    slip("misspelt param", SITE, "content:", "contnet:", "did you mean 'content'?"),
    task("missing param", "file: {content: Welcome}", "the key 'dest' is missing", MODULE),
    task(
        "wrong choice",
        "directory: {path: <PAGE>, ensure: exists}",
        "must be one of absent, present, got 'exists'",
        "directory: {path: <PAGE>, ensure: present}",
    ),
    task(
        "misspelt source",
        "file: {dest: <PAGE>, src: index.htm}",
        "did you mean index.html?",
        "file: {dest: <PAGE>, src: index.html}",
        [write("index.html", "Welcome")],
    ),
    task(
        "source in a folder",
        "file: {dest: <PAGE>, src: index.html}",
        "did you mean site/index.html?",
        "file: {dest: <PAGE>, src: site/index.html}",
        [write("site/index.html", "Welcome")],
    ),
    task(
        "folder as source",
        "file: {dest: <OUT>, src: site}",
        "or copy a folder with 'sync'",
        "sync: {dest: <OUT>, src: site}",
        [write("site/page.txt", "Welcome")],
    ),
    slip("folder as dest", SITE, "<PAGE>", "<OUT>", "is a directory: add the file's name to dest"),
    Mistake(
        "undefined variable",
        "vars.greeting is not defined: add it to vars, or pass -e greeting=…",
        [edit(SITE, "Welcome", "'{{ greeting }}'")],
        then=f"{APPLY} -e greeting=Hello",
    ),
    slip(
        "misspelt filter",
        SITE,
        "upper",
        "uper",
        "did you mean 'upper'?",
        [edit(SITE, "Welcome", "'{{ target.name | upper }}'")],
    ),
    slip(
        "open template",
        SITE,
        " }}'",
        " }'",
        "is not closed: add }}",
        [edit(SITE, "Welcome", "'{{ target.name }}'")],
    ),
    slip(
        "= in a condition",
        SITE,
        " == ",
        " = ",
        "write == to compare",
        [write(SITE, PLAYBOOK + "    when: target.name == 'lobby'\n")],
    ),
    task(
        "command line as cmd",
        "shell: {cmd: echo hi ><PAGE>}",
        "write script instead of cmd",
        "shell: {script: echo hi ><PAGE>}",
    ),
    task(
        "missing program",
        "shell: {cmd: publish}",
        "'publish' not found on the target; install it, or use its full path",
        "shell: {cmd: <OUT>/publish}",
        [OWN_PROGRAM],
    ),
    Mistake(
        "missing program in exec",
        "not found (the script ended with exit code 127); install it, or use its full path",
        [OWN_PROGRAM],
        "exec -t lobby -- publish",
        then="exec -t lobby -- <OUT>/publish",
    ),
    Mistake(
        "absolute link in a source",
        "make it a link to '../v1'",
        [
            sh('mkdir -p web/v1 web/in; touch web/page.txt; ln -s "$PWD/web/v1" web/in/now'),
            edit(SITE, MODULE, "sync: {src: web, dest: <OUT>}"),
        ],
        fix=[sh("ln -sfn ../v1 web/in/now")],
    ),
    Mistake(
        "link in place of a directory",
        "is a directory, not a link: move it aside once, for example by running mv with",
        [
            sh("mkdir <OUT>/now; touch <OUT>/now/data"),
            edit(SITE, "tasks:", "tasks:\n  - {name: Link, symlink: {path: <OUT>/now, to: old}}"),
        ],
        fix=[run("exec -t lobby -- mv <OUT>/now <OUT>/old")],
    ),
    *(
        Mistake(
            f"{module} removed as a link",
            f"not a link: to remove it, use the '{module}' module instead",
            [
                sh(f"{create} <OUT>/x"),
                edit(SITE, "tasks:", f"tasks:\n  - name: Remove\n    {REMOVE_LINK}"),
            ],
            fix=[edit(SITE, "symlink: {path", f"{module}: {{{param}")],
        )
        for module, create, param in [("file", "touch", "dest"), ("directory", "mkdir", "path")]
    ),
]

ANSIBLE_HABITS = [
    typed(
        "--limit", f"{APPLY} --limit lobby", "did you mean '--target'?", f"{APPLY} --target lobby"
    ),
    typed("--check", f"{APPLY} --check", "did you mean 'check'?", "check site.yml", "+ Page"),
    slip("copy", SITE, "file:", "ansible.builtin.copy:", "use 'file', as in {src: motd"),
    slip("path", SITE, "dest:", "path:", "write 'dest' for a file"),
    task(
        "shell as a string",
        "shell: touch <PAGE>",
        "write {script: …}",
        "shell: {script: touch <PAGE>}",
    ),
    slip(
        "with_items",
        SITE,
        "for_each",
        "with_items",
        "write `for_each: [a, b]`",
        [write(SITE, PLAYBOOK + "    for_each: [a]\n")],
    ),
]

USE_SECRET = edit(SITE, "Welcome", "secret:wifi\n      mode: '0600'")
ENCRYPT = "secret encrypt wifi --from-file site.yml"
ADD_RECIPIENT = [
    run("secret identity recipient", output_as="MINE"),
    sh(f"mv {KEY} ~/mine.txt; mv ~/first.txt {KEY}"),  # the colleague takes over
    run("secret identity recipient", output_as="THEIRS"),
    run("secret rekey --recipient <MINE> --recipient <THEIRS>"),
    sh(f"mv ~/mine.txt {KEY}"),
]
SECRETS = [
    Mistake(
        "no such secret",
        "create it with: preflight secret encrypt wifi",
        [USE_SECRET],
        fix=[run(ENCRYPT)],
    ),
    slip(
        "misspelt secret",
        SITE,
        ":wifi",
        ":wfii",
        "did you mean 'wifi'?",
        [USE_SECRET, run(ENCRYPT)],
    ),
    typed("add for encrypt", "secret add wifi", "did you mean 'encrypt'?", ENCRYPT, "secret:wifi"),
    typed(
        "unknown subcommand",
        "secret cat",
        "choose from list, encrypt",
        "secret list --output json",
        "[",
    ),
    typed(
        "value as argument",
        "secret encrypt wifi hunter2",
        "secret encrypt: the value is not an argument: leave it out to be asked for it, "
        "or use --from-file (see",
        ENCRYPT,
        "secret:wifi",
    ),
    Mistake(
        "new colleague without a key",
        "if you have no key yet, run: preflight secret identity generate",
        [USE_SECRET, run(ENCRYPT), sh(f"mv {KEY} ~/first.txt")],
        fix=[paste("preflight secret identity generate.*"), *ADD_RECIPIENT],
    ),
    Mistake(
        "key of a new colleague",
        "add you as a recipient and run preflight secret rekey; "
        "preflight secret identity recipient prints the public key",
        [USE_SECRET, run(ENCRYPT), sh(f"mv {KEY} ~/first.txt"), run("secret identity generate")],
        fix=ADD_RECIPIENT,
    ),
]

USE_PLUGIN = [
    write(PLUGIN, PLUGIN_CODE),
    sh(f"chmod +x {PLUGIN}"),
    edit(SITE, MODULE, "module: page\n    params: {dest: <PAGE>}"),
]
PLUGINS = [
    Mistake(
        "not executable",
        "not executable",
        [*USE_PLUGIN, sh(f"chmod -x {PLUGIN}")],
        fix=[paste(r"chmod \+x \S+")],
    ),
    slip(
        "missing interpreter",
        PLUGIN,
        "/usr/bin/env python3",
        "/usr/bin/pyhton",
        "/usr/bin/pyhton, which is not installed: install it, or correct the #! line",
        USE_PLUGIN,
    ),
    slip(
        "interpreter not on PATH",
        PLUGIN,
        "python3",
        "pyhton",
        "pyhton, which is not on PATH: install it, or correct the #! line",
        USE_PLUGIN,
    ),
    slip(
        "no #! line",
        PLUGIN,
        f"{SHEBANG}from",
        "from",
        "has no #! line: begin the file with one, such as #!/usr/bin/env python3",
        USE_PLUGIN,
    ),
    slip(
        "Windows line ending",
        PLUGIN,
        "python3\n",
        "python3\r\n",
        "save it with Unix line endings",
        USE_PLUGIN,
    ),
    slip(
        "exception",
        PLUGIN,
        '"dest"',
        '"dset"',
        "KeyError: 'dset' (line 9 of the plugin)",
        USE_PLUGIN,
    ),
    slip(
        "no serve", PLUGIN, "serve(Page)", "# the end", "end the file with a serve call", USE_PLUGIN
    ),
    slip(
        "other name",
        PLUGIN,
        '"page"',
        '"motd"',
        "reports the name 'motd', expected 'page': rename the plugin",
        USE_PLUGIN,
    ),
    Mistake(
        "secret in a readable file",
        "in the plugin, call put_file with mode='0600'",
        [
            *USE_PLUGIN,
            run(ENCRYPT),
            edit(SITE, "<PAGE>}", "<PAGE>, text: 'secret:wifi'}"),
            edit(PLUGIN, 'b"Welcome"', 'args["text"].encode()'),
            sh("chmod 755 <OUT>"),
        ],
        fix=[edit(PLUGIN, ".encode()", ".encode(), mode='0600'")],
    ),
    Mistake(
        "edited after lock",
        "does not match plugins.lock",
        [*USE_PLUGIN, run("plugin lock"), edit(PLUGIN, "written", "done")],
        fix=[paste(r"(?<=then run: ).+")],
    ),
]

USE_KIOSK = edit(
    SITE,
    MODULE,
    "become: true\n    uses: preflight/linux-kiosk\n    with: {url: 'http://127.0.0.1'}",
)
VALIDATE = "validate site.yml"
SAVE = run("check site.yml --save seen.json")
STAGE = run("stage site.yml", output_as="BUNDLE")
APPLY_BUNDLE = "apply --bundle <BUNDLE> -t lobby"  # this computer has another name
LATER_STEPS = [
    Mistake(
        "action without prefix",
        "did you mean 'preflight/linux-kiosk'?",
        [USE_KIOSK, edit(SITE, "preflight/", "")],
        VALIDATE,
        [edit(SITE, "linux-", "preflight/linux-")],
        prints="ok",
    ),
    Mistake(
        "misspelt input",
        "has no input 'ulr'; did you mean 'url'?",
        [USE_KIOSK, edit(SITE, "url", "ulr")],
        VALIDATE,
        [edit(SITE, "ulr", "url")],
        prints="ok",
    ),
    Mistake(
        "review without a terminal",
        "use check --save FILE, then apply --reviewed FILE",
        [],
        f"{APPLY} --review",
        [SAVE],
        "apply --reviewed seen.json",
    ),
    Mistake(
        "review not saved",
        "No such file or directory; pass the file that check --save has written",
        [],
        "apply --reviewed seen.json",
        [SAVE],
    ),
    Mistake(
        "review as playbook",
        "use apply --reviewed seen.json",
        [SAVE],
        "apply seen.json",
        then="apply --reviewed seen.json",
    ),
    Mistake(
        "edited after review",
        "the task changed since the review",
        [SAVE, edit(SITE, "Welcome", "Hello")],
        "apply --reviewed seen.json",
        [paste(r"preflight check .+")],
    ),
    Mistake(
        "bundle as playbook",
        "use apply --bundle <BUNDLE>",
        [STAGE],
        "apply <BUNDLE>",
        then=APPLY_BUNDLE,
    ),
    Mistake(
        "playbook as bundle",
        "the zip file that 'preflight stage' has written",
        [],
        "apply --bundle site.yml",
        [STAGE],
        APPLY_BUNDLE,
    ),
    Mistake(
        "bundle not staged",
        "no such file; pass a complete copy of the zip file that 'preflight stage' has written",
        [],
        "apply --bundle site.zip",
        [STAGE],
        APPLY_BUNDLE,
    ),
    Mistake(
        "replay before any run",
        "run a playbook first",
        [],
        "replay",
        [run("check site.yml")],
        prints="Page",
    ),
    Mistake(
        "playbook as run",
        "site.yml is a playbook, not a run: leave it out",
        [run("check site.yml")],
        "replay site.yml",
        then="replay",
        prints="Page",
    ),
]

MISTAKES = [
    *COMMAND_LINE,
    *YAML,
    *INVENTORIES,
    *SSH,
    *TASKS,
    *ANSIBLE_HABITS,
    *SECRETS,
    *PLUGINS,
    *LATER_STEPS,
]


@pytest.fixture(scope="module")
def server() -> Generator[Sshd]:
    """A server of our own, since a fix adds a key to it."""
    if reason := sudo_skip_reason():
        pytest.skip(reason)
    with sshd() as running:
        yield running


@pytest.fixture
def trial(mistake: Mistake, tmp_path: Path, request: pytest.FixtureRequest) -> Generator[Trial]:
    """A project that works."""
    project = tmp_path / "project"
    project.mkdir()
    (tmp_path / "home").mkdir()
    # The server's accounts cannot enter tmp_path. A bound socket keeps its port closed.
    with tempfile.TemporaryDirectory() as out, socket.socket() as closed:
        Path(out).chmod(0o777)
        closed.bind(("127.0.0.1", 0))
        values = {"OUT": out, "PAGE": f"{out}/page.txt", "CLOSED": str(closed.getsockname()[1])}
        trial = Trial(project, project, values)
        write(CONFIG, INVENTORY)(trial)
        write(SITE, PLAYBOOK)(trial)
        if mistake.over_ssh:
            running: Sshd = request.getfixturevalue("server")
            values.update(PORT=str(running.port), AUTHORIZED=f"{running.folder}/authorized_keys")
            shutil.copy(running.key_file, project / "key")
            edit(CONFIG, LOCAL_HOST, SSH_HOST)(trial)
        yield trial


@pytest.mark.full_except(
    "replay before any run", "fetch of a missing file", "unknown subcommand", "playbook as run"
)
@pytest.mark.parametrize("mistake", MISTAKES, ids=lambda mistake: mistake.name)
def test_the_error_leads_to_a_fix_that_works(mistake: Mistake, trial: Trial) -> None:
    page = Path(trial.values["PAGE"])
    for step in mistake.made:
        step(trial)

    failed = trial.preflight(mistake.command)

    trial.message = failed.out + failed.err
    assert failed.code in (1, 2, 3), trial.message
    assert trial.fill(mistake.says) in trial.message
    assert not page.exists()

    for step in mistake.fix:
        step(trial)
    done = trial.preflight(mistake.then or mistake.command)

    assert done.code == 0, done
    if mistake.prints:
        assert mistake.prints in done.out
    else:
        assert page.exists(), done
