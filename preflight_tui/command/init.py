"""``init``: write a small working project or the example, keeping any file that already exists."""

from __future__ import annotations

import json
import os
import re
import shlex
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from importlib.resources.abc import Traversable
from pathlib import Path

from preflight.errors import ConfigError
from preflight.parsing.text_file import misnamed
from preflight.project.root import CONFIG_NAME
from preflight.system.git import NoAnswerError, ask_git, work_tree_of
from preflight_tui.command.schema import editor_schema
from preflight_tui.command.shared.docs.manual import manual_folder
from preflight_tui.command.shared.new_file import create_file
from preflight_tui.demo.playbook import plugin_folder
from preflight_tui.views.text.sanitize import plain

_MUSEUM_PLUGIN = "preflight-plugin-pjlink"
_LINK_TO_MANUAL = re.compile(rb"\[([^]]+)\]\(\.\./[\w/]+/([\w-]+)\.md[^)]*\)")

_GIT_ATTRIBUTES = """\
# Git must not convert line ends, so that a clone on Windows sends the same bytes as any other.
* -text
"""

_CONFIG = """\
# yaml-language-server: $schema=schemas/config.json
project: {name}

# Variables for every machine. A group or a host can override them.
# A playbook's vars win over all of these.
vars:
  greeting: Welcome
  home: "{{{{ env.USERPROFILE if facts.os.family == 'windows' else env.HOME }}}}"
  content_folder: "{{{{ vars.home }}}}/example-kiosk"

inventory:
  vars_dir: .  # read group_vars/ and host_vars/, if you add them
  # hosts_file: hosts  # read the machines from an Ansible inventory or a CSV file
  groups:
    kiosks: {{}}
  hosts:
    - name: this-machine
      transport: local
      placeholder: true  # it counts only until you add another machine
      groups: [kiosks]
      vars:
        content_folder: {folder}
    # Add your own machines with n in the console, or here; see `preflight help inventory`.
    # - name: lobby
    #   address: 192.0.2.10
    #   transport: ssh  # or winrm
    #   username: admin
    #   groups: [kiosks]
"""

_PLAYBOOK = """\
# yaml-language-server: $schema=schemas/playbook.json
name: Set up the kiosks
targets: all  # for now, that is the placeholder in preflight.yml

# Change one machine first, and go on only if it is healthy: see `preflight help waves`.
rollout:
  waves: [1, 25%, rest]
  # soak: 2m  # each wave must stay healthy for this long (default: 30s)

# These checks run after the tasks. Add one for your exhibit: see `preflight help health`.
# To see this sample fail, create the file out-of-order in the home folder of the machine's login.
health:
  - name: Home folder
    stat:
      path: "{{ env.USERPROFILE if facts.os.family == 'windows' else env.HOME }}/out-of-order"
    register: marker
  - name: Out-of-order marker
    assert: {that: not marker.exists}

tasks:
  - name: Create the content folder
    directory:
      path: "{{ vars.content_folder }}"

  - name: Write the welcome text
    tags: [content]
    file:
      dest: "{{ vars.content_folder }}/welcome.txt"
      content: |
        {{ vars.greeting }} to {{ target.name }}
"""


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "folder", nargs="?", type=Path, default=Path(), metavar="DIR", help="default: this folder"
    )
    parser.add_argument("--example", action="store_true", help="copy the example museum")


def run(args: Namespace) -> int:
    """Create the missing files. An existing project gets only the schemas."""
    folder: Path = args.folder
    config = folder / CONFIG_NAME
    is_new = not os.path.lexists(config)
    if is_new and (variant := misnamed(config)):
        raise ConfigError(f"{variant} looks like this project's file: rename it to {CONFIG_NAME}")
    if args.example and not is_new:
        raise ConfigError(f"{config} exists: name a new folder, as in 'init --example museum'")
    files: dict[str, str | bytes] = {
        f"schemas/{kind}.json": json.dumps(editor_schema(kind), indent=2) + "\n"
        for kind in ("config", "playbook", "action")
    }
    files |= _museum() if args.example else _small_project(folder.resolve(), is_new=is_new)
    # In files that Git has already converted, the rule would make every line look edited.
    if is_new and not _may_have_tracked_files(folder):
        files[".gitattributes"] = _GIT_ATTRIBUTES
    # preflight.yml comes last, so that an interrupted init can be repeated.
    for name in sorted(files, key=lambda name: name == CONFIG_NAME):
        outcome = "created" if _create(folder / name, files[name]) else "kept"
        print(f"{outcome:<8}{plain(str(folder / name))}")
    if is_new and (folder / "hosts").is_file():
        print(
            "\nThe file 'hosts' is not read yet. If it lists your machines, "
            f"set 'hosts_file: hosts' under 'inventory' in {CONFIG_NAME}."
        )
    change_folder = "" if folder == Path() else f"cd {plain(shlex.quote(str(folder)))}, then "
    alternative = ", or preflight check site.yml" if is_new else ""
    step = "follow README.md" if args.example else f"run preflight-tui{alternative}"
    print(f"\nNext: {change_folder}{step}")
    return 0


def _may_have_tracked_files(folder: Path) -> bool:
    if not folder.is_dir() or work_tree_of(folder.resolve()) is None:
        return False
    try:
        return bool(ask_git(folder, "ls-files"))
    except NoAnswerError:
        return True


def _small_project(root: Path, *, is_new: bool) -> dict[str, str]:
    output = (root / "example-kiosk").as_posix()
    files = {CONFIG_NAME: _CONFIG.format(name=_literal(root.name), folder=_literal(output))}
    if is_new:  # the playbook must not run on an existing inventory
        files["site.yml"] = _PLAYBOOK
    return files


def _museum() -> dict[str, bytes]:
    """Return the files of the manual's example, with the plugin that it uses."""
    files = dict(_read_folder(manual_folder() / "example"))
    files["README.md"] = _LINK_TO_MANUAL.sub(rb"\1 (`preflight help \2`)", files["README.md"])
    files[f"plugins/{_MUSEUM_PLUGIN}"] = (plugin_folder() / _MUSEUM_PLUGIN).read_bytes()
    return files


def _read_folder(folder: Traversable, prefix: str = "") -> Iterator[tuple[str, bytes]]:
    for entry in sorted(folder.iterdir(), key=lambda entry: entry.name):
        if entry.is_file():
            yield prefix + entry.name, entry.read_bytes()
        elif entry.name not in ("__pycache__", ".preflight"):
            yield from _read_folder(entry, f"{prefix}{entry.name}/")


def _literal(text: str) -> str:
    """Quote text so that neither YAML nor the template engine interprets it."""
    return json.dumps(text.replace("{{", "{{ '{{' }}"), ensure_ascii=False)


def _create(path: Path, content: str | bytes) -> bool:
    """Write a new file, or return False if it already exists."""
    path.parent.mkdir(parents=True, exist_ok=True)
    is_program = content[:2] == b"#!"
    try:
        create_file(path, content, mode=0o777 if is_program else 0o666)
    except FileExistsError:
        return False
    return True
