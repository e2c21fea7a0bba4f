"""Our scripts avoid the POSIX syntax that bash 3.2, the ``sh`` of macOS, cannot parse.

That shell ends ``$( ... )`` at the first unpaired ``)``, even that of a ``case`` pattern. So write
``(pattern)`` there. Neither Debian nor conda-forge has bash 3.2, so this file counts as it does.
"""

import re

import pytest

from tests.support.preloaded import ROOT

SOURCES = ("core", "plugins", "preflight_tui", "docs/example")
TOKEN = re.compile(r"""\\.|'[^']*'|"[^"\n]*"|(?<=\s)#.*|[()]|\bcase(?= .* in\b)|\besac\b""")


def cut_substitutions(text):
    """Yield each substitution that would end within a ``case``."""
    for start in re.finditer(r"\$\(", text):
        depth, cases = 1, 0
        for token in TOKEN.finditer(text, start.end()):
            depth += {"(": 1, ")": -1}.get(token[0], 0)
            cases += {"case": 1, "esac": -1}.get(token[0], 0)
            if depth == 0:
                if cases > 0:
                    yield text[start.start() : token.end()]
                break


@pytest.mark.parametrize(
    ("script", "cut"),
    [
        ("a=$(case $b in c) d ;; esac)", ["$(case $b in c)"]),
        ("a=$(echo ')'; case $b in (c) ;; *) esac)", ["$(echo ')'; case $b in (c) ;; *)"]),
        ("a=$(case $b in (c) d ;; esac)", []),
        ("case $(b) in c) d ;; esac", []),
    ],
)
def test_unpaired_pattern_is_found(script, cut):
    assert list(cut_substitutions(script)) == cut


def test_no_source_has_an_unpaired_pattern_in_a_substitution():
    texts = {
        path: path.read_text("utf-8")
        for folder in SOURCES
        for suffix in ("py", "sh", "yml")
        for path in (ROOT / folder).rglob(f"*.{suffix}")
    }
    assert any("find_heir()" in text for text in texts.values())
    assert [(path, cut) for path, text in texts.items() for cut in cut_substitutions(text)] == []
