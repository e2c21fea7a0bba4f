"""Edits of this machine's stock configuration files equal those of GNU sed."""

import os
import random
import re
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.module_support.line_edit import LineEdit

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "40"))
STOCK_FILES = (
    *("/usr/share/openssh/sshd_config", "/etc/ssh/ssh_config", "/etc/login.defs", "/etc/services"),
    *("/etc/adduser.conf", "/etc/sysctl.conf", "/etc/nsswitch.conf", "/etc/bash.bashrc"),
    *("/etc/ssl/openssl.cnf", "/etc/security/limits.conf", "/etc/pam.d/login", "/etc/inputrc"),
    *("/etc/systemd/logind.conf", "/etc/mime.types", "/etc/locale.gen", "/etc/debconf.conf"),
)
SELECTORS = ("^{}", r"^{}\b", r"^#?{}\b", "^[[:blank:]]*{}", "^[#;] ?{}", r"\b{}\b", "{}$")
REPLACEMENTS = (
    (r"^(#?{})\b.*$", r"\1=new"),
    (r"^({}[[:blank:]=]+).*", r"\110.0.0.5"),
    (r"^#[[:blank:]]*({})", r"\1"),
    (r"^([^#\n].*)?\b({})\b", r"#\1<>"),
    (r"\b{}\b", "größe"),
    (r"^(.*)$", "x"),
    (r".*", "x"),
    (r"^$", "# empty"),
    (r"[[:blank:]]*$", ""),
    (r"^(.*) {}$", r"\1\nnext"),
)


def sed(script, text):
    command = ["sed", "-E", script]
    env = {**os.environ, "LC_ALL": "C.UTF-8"}
    return subprocess.check_output(command, input=text, env=env)


def generate(rng, text):
    """Return the fields of an edit, and the sed script that does the same."""
    word = rng.choice(re.findall(r"(?m)^[#;]?[ \t]*([A-Za-z_]{3,})", text.decode()))
    regex, line = rng.choice(SELECTORS).format(word), f"{word} new"
    kind = rng.choice(["replace", "absent", "all", "one", "like", "block"])
    if kind == "replace":
        regex, replacement = rng.choice(REPLACEMENTS)
        regex = regex.format(word)
        return {"regex": regex, "replace": replacement}, f"s/{regex}/{replacement}/g"
    if kind == "absent":
        return {"regex": regex, "absent": True}, f"/{regex}/d"
    set_line = rf"s/^([[:blank:]]*).*/\1{line}/"
    edit = {"regex": regex, "line": line}
    if kind in ("like", "block"):
        edit, regex = {"like": f"{word}*", "line": line}, f"^[[:blank:]]*{word}"
    numbers = sed(f"/{regex}/=;d", text).decode().split()
    if kind == "block" and numbers:
        script = rf"{numbers[-1]}a BEGIN\n{line}\nEND"
        return {"marker": "{mark}", "block": line, "after": edit["like"]}, script
    if not numbers and "like" in edit:
        numbers = sed(f"/^[[:blank:]]*[#;][[:blank:]]*{word}/=;d", text).decode().split()
    if not numbers:
        return edit, f"$a {line}"
    # One match can be chosen only if the next run would choose it again.
    if kind == "all" or ("regex" in edit and not sed(f"/{regex}/!d", line.encode())):
        return {**edit, "match": "all"}, f"/{regex}/{set_line}"
    match = rng.choice(["first", "last", None])
    return {**edit, "match": match}, numbers[0 if match == "first" else -1] + set_line


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU sed")
def test_agrees_with_sed():
    rng = random.Random(1)
    texts = {name: Path(name).read_bytes() for name in STOCK_FILES if os.access(name, os.R_OK)}
    if not texts:
        pytest.skip("found none of Debian's configuration files")
    for _ in range(INPUTS):
        name = rng.choice(sorted(texts))
        text = texts[name] * rng.choice([1, 1, 2])  # repeated settings
        fields, script = generate(rng, text)
        edit, expected = LineEdit(**fields), sed(script, text)
        if edit.replace is not None and sed(script, expected) != expected:
            with pytest.raises(ValueError, match="on every run"):
                edit.apply(text)
            continue
        for ending in (b"\n", b"\r\n"):
            edited = edit.apply(text.replace(b"\n", ending)).content
            agrees = edited == expected.replace(b"\n", ending)
            assert agrees, (name, fields, script)
            is_stable = edit.apply(edited).content == edited
            assert is_stable, (name, fields)
