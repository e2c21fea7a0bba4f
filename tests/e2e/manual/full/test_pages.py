"""The expensive tests of ``../test_pages.py``."""

from __future__ import annotations

import re

from tests.e2e.manual.test_pages import pytestmark as pytestmark
from tests.e2e.manual.test_pages import sandbox as sandbox
from tests.support.pages import PAGES, Sandbox, blocks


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
