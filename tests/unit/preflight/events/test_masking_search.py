"""The search for anchors gives the results of one Aho-Corasick automaton, however it was built."""

import random

from ahocorasick_rs import AhoCorasick

from preflight.events.masking import Secrets, search
from preflight.events.masking.search import GrowingSearch


def test_masks_text_with_a_lone_surrogate():
    secrets = Secrets()
    secrets.add("hunter2 & co")
    secrets.add("half\udc80char")
    assert secrets.mask("a hunter2+%26+co b half\udc80char") == "a ****** b ******"


def test_growing_search_finds_what_one_automaton_finds(monkeypatch):
    monkeypatch.setattr(search, "_MAX_DFA_PATTERNS", 2)
    rng = random.Random(2)
    growing, patterns = GrowingSearch(), []
    for _ in range(300):
        pattern = "".join(rng.choices("ab.ü", k=rng.randint(4, 8)))
        if pattern not in patterns:
            patterns.append(pattern)
            growing.add(pattern)
        text = "".join(rng.choices("ab.ü", k=rng.randint(4, 30)))
        matches = AhoCorasick(patterns).find_matches_as_indexes(text, overlapping=True)
        assert growing.find_all(text) == [(patterns[index], *span) for index, *span in matches]
        assert growing.occurs_in(text) == bool(matches)


def test_a_new_token_does_not_recompile_all_earlier_ones(monkeypatch):
    sizes, build = [], search._build_automaton

    def counting(patterns, **options):
        sizes.append(len(patterns))
        return build(patterns, **options)

    monkeypatch.setattr(search, "_build_automaton", counting)
    rng = random.Random(3)
    secrets, tokens = Secrets(), [rng.randbytes(400).hex() for _ in range(100)]
    for token in tokens:
        secrets.add(token)
        assert secrets.mask(f"got {token}.") == "got ******."
    assert secrets.mask(" ".join(tokens)) == " ".join(["******"] * 100)
    anchors = len(secrets._anchors.places)
    assert sum(sizes) < 8 * anchors  # one automaton for all would compile each about 50 times
