"""Write roles into a :class:`Site`, and run them with ansible-core too."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import environment


def role(site, *tasks, name="kiosk", defaults=None, vars=None, **keys):
    site.write(f"roles/{name}/action.yml", json.dumps({"tasks": tasks, **keys}))
    for folder, text in (("defaults", defaults), ("vars", vars)):
        if text is not None:
            site.write(f"roles/{name}/{folder}/main.yml", text)


def writes(site, content, name="out", **keys):
    return {"name": name, "file": {"dest": str(site.folder / name), "content": content}, **keys}


def renders(site, template, name="out"):
    return {"name": name, "file": {"dest": str(site.folder / name), "content_template": template}}


def ansible(site, *args):
    program = Path(sys.executable).with_name("ansible-playbook")
    if not program.exists():
        pytest.skip("needs ansible-core")
    env = environment(site.folder, LC_ALL="C.UTF-8", ANSIBLE_PYTHON_INTERPRETER=sys.executable)
    env["PYTHONWARNINGS"] = "ignore"  # our own tests turn them into errors
    result = subprocess.run(
        [program, "-i", "hosts.ini", *args],
        cwd=site.folder,
        env=env,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def ansible_inventory(site):
    site.write("hosts.ini", "[kiosks]\nhere ansible_connection=local\n")
    site.write("preflight.yml", "inventory: {hosts_file: hosts.ini, vars_dir: .}")
