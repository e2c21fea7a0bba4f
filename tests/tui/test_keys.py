"""The key table, the help, the palette, user overrides and key ordering."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight_tui.console.keys.page import PAGE, page
from preflight_tui.console.keys.table import TABLE, bound, key_name, names, works_in_run
from preflight_tui.console.keys.user_keys import load_user_keys
from tests.tui.harness import Opener, scene_lines


def test_ids_are_unique_and_keys_are_unique_per_context() -> None:
    ids = [key.id for key in TABLE]
    assert len(set(ids)) == len(ids)
    for context in {context for key in TABLE for context in bound(key)}:
        keys = [name for key in TABLE if context in bound(key) for name in key.keys.split(",")]
        assert len(set(keys)) == len(keys), context


def test_review_and_apply_each_have_one_advertised_key_and_keep_their_others() -> None:
    keys = {key.id: key.keys for key in TABLE}
    review = {"home.review": "V,r", "home.review_target": "V,R", "screen.review": "V,7"}
    apply = {"home.apply": "A,a", "home.apply_target": "A", "review.apply": "A,enter"}
    assert (review | apply | {"apply.confirm": "A,a"}).items() <= keys.items()


def test_keys_of_a_dialog_conflict_only_with_each_other(tmp_path: Path) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text('[cancel]\ntask = "t"\n[quit]\ndetach = "q"\n', encoding="utf-8")
    assert load_user_keys() == (
        {"cancel.task": "t", "quit.detach": "q", "cancel.target": ""},
        ["keys.toml: t now runs cancel.task instead of cancel.target"],
    )


@pytest.mark.parametrize(
    ("name", "key", "loser"),
    [
        ("log.wrap", "v", "log.select"),
        ("screen.review", "v", "log.select"),
        ("viewer.wrap", "v", "log.select"),
        ("nav.page_up", "shift+up", "nav.extend_up"),
    ],
)
def test_a_users_key_wins_over_a_key_that_selects(tmp_path, name, key, loser) -> None:
    path = tmp_path / ".config" / "preflight-tui" / "keys.toml"
    path.parent.mkdir(parents=True)
    path.write_text(f'{name} = "{key}"', encoding="utf-8")
    assert load_user_keys() == (
        {name: key, loser: ""},
        [f"keys.toml: {names(key)[0]} now runs {name} instead of {loser}"],
    )


def works_at_home(key) -> bool:
    return bool({"home", "targets", "playbooks", "installed", "actions", "list"} & {*bound(key)})


@pytest.mark.parametrize("works", [works_at_home, works_in_run])
def test_an_advertised_key_has_one_meaning_on_all_tabs(works) -> None:
    same_meaning = {
        "select": "mark",
        "select_all": "mark_all",
        "screen.filter": "filter",
        "failure(1)": "hit(1)",  # the next finding of the focused pane
        "failure(-1)": "hit(-1)",
    }
    meanings = {}
    for key in filter(works, TABLE):
        meaning = same_meaning.get(key.action, key.action)
        assert meanings.setdefault(key_name(key.id, {}), meaning) == meaning, key.id


def test_key_reference_page_is_up_to_date() -> None:
    written = (Path(__file__).parents[2] / PAGE).read_text(encoding="utf-8")
    assert written == page(), "regenerate it with: python -m preflight_tui.console.keys.page"
    assert all(f"`{key.id}`" in written for key in TABLE)


def test_user_keys_are_loaded_from_keys_toml(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    assert load_user_keys() == ({}, [])
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    path.write_text('help = "x"\n[run]\ncancel = "u,ctrl+x,f5"\n', encoding="utf-8")
    assert load_user_keys() == ({"help": "x", "run.cancel": "u,ctrl+x,f5"}, [])
    path.write_text("not = [toml", encoding="utf-8")
    assert "keys.toml is not used" in load_user_keys().problems[0]


def test_invalid_user_keys_are_reported_and_valid_ones_used(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    text = 'helpp = "x"\n[run]\ncancel = "q"\nretry = "notakey"\nsort = 7\n'
    path.write_text(text, encoding="utf-8")
    assert load_user_keys() == (
        {"run.cancel": "q", "app.quit": "ctrl+q"},
        [
            "keys.toml: unknown id helpp; did you mean help?",
            "keys.toml: run.retry: unknown key 'notakey'",
            "keys.toml: run.sort must be a string, such as 'x' or 'ctrl+x'",
            "keys.toml: q now runs run.cancel instead of app.quit",
        ],
    )


def test_global_keys_replace_pane_keys_but_pane_keys_only_shadow(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    path.write_text('[run]\ncancel = "n"\nwire = "C"\n', encoding="utf-8")
    assert load_user_keys() == (
        {"run.cancel": "n", "run.wire": "C", "find.next": "", "run.next_failure": ""},
        [
            "keys.toml: n now runs run.cancel instead of find.next",
            "keys.toml: n now runs run.cancel instead of run.next_failure",
            "keys.toml: C runs run.wire in its pane, and run.cancel_all elsewhere",
        ],
    )
    assert key_name("find.next", load_user_keys().keys) == ":"  # the palette still runs it


def test_keys_are_read_however_the_file_was_saved(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "preflight-tui" / "keys.toml"
    path.parent.mkdir()
    for encoding in ("utf-8-sig", "utf-16"):
        path.write_bytes('help = "f2"\r\n'.encode(encoding))
        assert load_user_keys().keys == {"help": "f2"}
    path.write_bytes(b'help = "f2"\r[run]\rcancel = "x"\r')
    assert load_user_keys().keys == {"help": "f2", "run.cancel": "x"}
    path.write_bytes('help = "ü"\n'.encode("cp1252"))
    assert load_user_keys().problems == [f"{path} is not used: it is not UTF-8: save it as UTF-8"]
    path.write_text('[run]\ncancel\u00a0= "x"\n', encoding="utf-8")
    assert "line 2: the character next to the key only looks like a" in load_user_keys().problems[0]


async def test_user_keys_work_and_appear_in_hints(console: Opener) -> None:
    user_keys = {
        "run.next_failure": "u,ctrl+u",
        "run.cancel": "n",
        "find.next": "",
        "log.follow": "F",
        "nav.up": "i",
        "nav.down": "o",
    }
    async with console(scene_lines("failures"), user_keys=user_keys) as ui:
        await ui.sees("4 problems · u next", "io←→ move", "u failure")
        before = ui.app.cursor
        await ui.press("u")
        assert ui.app.cursor != before
        await ui.press("F", "F")
        await ui.sees("paused, F follows")
        await ui.press("question_mark")
        await ui.sees("u, ctrl+u  next failure")
