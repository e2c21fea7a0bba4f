"""The runner and the status learn about a module only from what it declares."""

import ast
import re
from pathlib import Path

import msgspec

import preflight
from preflight.modules import BUILTINS

ROOT = Path(preflight.__file__).parent
# Some module has a param of each of these names, or is named so. Here they mean something else.
HOMONYMS = {
    *("name", "key", "file", "line", "timeout"),  # fields of a task
    *("user", "password", "enabled"),  # fields of become
    *("target", "group", "groups", "env"),  # the inventory and the facts
    *("before", "after"),  # the moments of a health check
    "action",  # a reach
    "state",  # the folder of the state files
    "wait",  # a choice of --if-busy
}
# Ansible's facts, and the words of `ip route`. They may appear only where those facts are gathered.
ANSIBLE_FACTS = {"domain", "home", "hostname", "system", "src", "via"}


def texts_in(tree):
    return {node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)}


def test_the_code_names_no_module_and_no_param():
    names = set(BUILTINS)
    for builtin in BUILTINS.values():
        names.update(field.encode_name for field in msgspec.structs.fields(builtin.params))
    assert {"creates", "remote_src", "working_dir", "stat"} <= names
    for file in (*ROOT.glob("run/**/*.py"), *ROOT.glob("status/**/*.py")):
        source = file.read_text(encoding="utf-8")
        allowed = HOMONYMS | ANSIBLE_FACTS if file.parent.name == "ansible_facts" else HOMONYMS
        assert texts_in(ast.parse(source)) & names <= allowed, (
            f"{file} has the name of a module or param. If the word means something else there, "
            f"add it to HOMONYMS in {__file__}. Otherwise declare the fact in Builtin or Effects"
        )
        # Not even a homonym is compared with a module's name, or looked up in the params.
        assert not re.search(
            r'''\bmodule (==|!=|in) [("]|\b(params|args)(\[|\.get\()"''', source
        ), file
