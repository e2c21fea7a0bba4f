"""A secret that an earlier run wrote appears in no output or stored file of a later one."""

import getpass
import json
import shutil

import pytest
import yaml

from tests.support.command import preflight
from tests.support.secret_project import encrypt, make_project

OLD = "Walrus-Tok-77"
SECRET = "{{ secret('token') }}"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
HERE = {"hosts": [{"name": "here", "transport": "local"}]}


@pytest.fixture
def site(tmp_path):
    folder = tmp_path / "site"
    folder.mkdir()
    (tmp_path / "out").mkdir()
    (tmp_path / "key.pub").write_text(make_project(folder, {"token": OLD}, inventory=HERE))
    return folder


def write(site, tasks, **more):
    (site / "p.yml").write_text(json.dumps({"tasks": tasks, **more}))


def leaks(site, *outcomes):
    stored = [path for path in (site / ".preflight").rglob("*") if path.is_file()]
    texts = {str(path): path.read_text(errors="replace") for path in stored}
    texts |= {f"command {n}": outcome.out + outcome.err for n, outcome in enumerate(outcomes)}
    return {name: text for name, text in texts.items() if OLD in text}


def writing(out, text):
    return [
        {"file": {"dest": f"{out}/private", "content": text, "mode": "0600"}},
        {"file": {"dest": f"{out}/public", "content": f"http://host/?key={text}", "mode": "0644"}},
        {"file_line": {"path": f"{out}/lines", "line": f"feed {text}", "like": "feed *"}},
        {
            "authorized_key": {
                "user": getpass.getuser(),
                "path": f"{out}/keys",
                "key": f'environment="FEED={text}" {KEY}',
            }
        },
    ]


def removing(out):
    return [
        {"file": {"dest": f"{out}/private", "ensure": "absent"}},
        {"file": {"dest": f"{out}/public", "ensure": "absent"}},
        {"file_line": {"path": f"{out}/lines", "like": "feed *", "ensure": "absent"}},
        {
            "authorized_key": {
                "user": getpass.getuser(),
                "path": f"{out}/keys",
                "key": KEY,
                "ensure": "absent",
            }
        },
    ]


@pytest.mark.full_for("replaced", "rotated")
@pytest.mark.parametrize("later", ["rotated", "replaced", "removed"])
def test_replacing_or_removing_a_secret_does_not_show_it(site, later):
    out = site.parent / "out"
    (out / "lines").write_text("other\n")
    (out / "lines").chmod(0o600 if later == "replaced" else 0o644)
    write(site, writing(out, SECRET))
    assert preflight(site, "apply", "p.yml").code == 0
    assert [OLD in path.read_text() for path in out.iterdir()] == [True] * 4

    encrypt("Seal-Tok-88", site / "secrets/token.age", (site.parent / "key.pub").read_text())
    tasks = {
        "rotated": writing(out, SECRET),
        "replaced": writing(out, "x"),
        "removed": removing(out),
    }
    write(site, tasks[later])
    outcomes = [
        *(
            preflight(site, "check", "p.yml", "--output", kind)
            for kind in ("json", "junit", "markdown")
        ),
        preflight(site, "check", "p.yml", "--save", ".preflight/review.json"),
        preflight(site, "apply", "--reviewed", ".preflight/review.json", "-v", "--debug"),
    ]
    assert [outcome.code for outcome in outcomes] == [0] * 5
    assert not any(OLD in path.read_text() for path in out.iterdir())
    assert leaks(site, *outcomes) == {}


def test_part_of_a_playbook_masks_the_secrets_of_the_rest(site):
    page = site.parent / "out/url"
    show = {"script": f"cat {page} >&2; exit 1"}
    tasks = [
        {"file": {"dest": str(page), "content": f"page {SECRET}\n", "mode": "0600"}},
        {"tags": ["show"], "shell": show},
    ]
    write(site, tasks, health=[{"name": "loads", "shell": show}])
    commands = ["apply p.yml", "retry", "apply p.yml --tags show", "health p.yml"]
    outcomes = [preflight(site, *command.split()) for command in commands]
    assert ["page ******" in outcome.out for outcome in outcomes] == [True] * 4
    assert leaks(site, *outcomes, preflight(site, "status")) == {}


def test_a_secret_that_another_playbook_wrote_is_masked(site, tmp_path):
    path = tmp_path / "out/player.ini"
    path.write_text(f"id={OLD}\n")
    write(site, [{"file_line": {"path": str(path), "like": "id=*", "line": "id=none"}}])
    checked = preflight(site, "check", "p.yml")
    printed = preflight(site, "exec", "-t", "here", "--", "cat", str(path))
    assert (checked.code, printed.code) == (0, 0)
    assert "id=******" in printed.out
    assert leaks(site, checked, printed) == {}


@pytest.mark.parametrize("later", ["changed", "removed"])
def test_a_former_value_on_a_target_is_masked(site, tmp_path, later):
    path = tmp_path / "out/player.ini"
    write(site, [{"file": {"dest": str(path), "content": f"id={SECRET}\n", "mode": "0644"}}])
    assert preflight(site, "apply", "p.yml").code == 0
    if later == "changed":
        shutil.rmtree(site / ".preflight")  # as on a colleague's machine
        (tmp_path / "new").write_text("Seal-Tok-88")
        assert preflight(site, "secret", "encrypt", "token", "--from-file", "../new").code == 0
    else:
        config = yaml.safe_load((site / "preflight.yml").read_text())
        del config["secrets"]["entries"]
        (site / "preflight.yml").write_text(json.dumps(config))
        shutil.rmtree(site / "secrets")
    show = {"shell": {"script": f"cat {path} >&2; exit 1"}}
    write(site, [{"file": {"dest": str(path), "content": "id=none\n"}}], health=[show])
    commands = [f"exec -t here -- cat {path}", "health p.yml"]
    outcomes = [preflight(site, *command.split()) for command in commands]
    assert ["id=******" in outcome.out for outcome in outcomes] == [True] * 2
    replaced = preflight(site, "check", "p.yml", "--output", "json")
    assert "old content hidden" in replaced.out
    assert leaks(site, *outcomes, replaced) == {}


def test_a_shown_diff_says_if_only_a_secret_differs(site, tmp_path):
    file = {"dest": str(tmp_path / "out/a"), "content": f"id={SECRET}\n", "mode": "0600"}
    lines = tmp_path / "out/b"
    lines.write_text(f"id={OLD}\n" + "other\n" * 9)
    line = {"path": str(lines), "line": f"id={SECRET}", "like": "id=*", "show_diff": True}
    write(site, [{"file": file | {"show_diff": True}}, {"file_line": line, "for_each": [1]}])
    lines.chmod(0o600)
    assert preflight(site, "apply", "p.yml").code == 0
    (tmp_path / "new").write_text("Seal-Tok-88")
    assert preflight(site, "secret", "encrypt", "token", "--from-file", "../new").code == 0
    checked = preflight(site, "check", "p.yml")
    for name in "ab":
        assert f"out/{name}  changed: only a secret differs" in checked.out
    assert leaks(site, checked) == {}
