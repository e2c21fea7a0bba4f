"""The expensive tests of ``../test_slides_command.py``."""

import json

from tests.e2e.debian13.full.test_kiosk_folders import add_picture, apply
from tests.e2e.debian13.test_kiosk_media import init
from tests.e2e.debian13.test_slides_command import machine as machine
from tests.e2e.debian13.test_slides_command import pytestmark as pytestmark
from tests.support.readme import run


def test_history_says_who_has_the_files_and_which_were_rejected(tmp_path, machine):
    def slides(code):
        (screen,) = json.loads(run(tmp_path, "preflight slides --exit-code --output json", code))
        return screen["delivery"], {file["name"]: file["state"] for file in screen["files"]}

    inputs = {"media_folder": "films", "slideshow": True}
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, **inputs)
    assert slides(0) == ("present", {"a.png": "showing"})
    assert "sign: Has these files (checked on" in run(tmp_path, "preflight slides")

    add_picture(tmp_path, "b.png", "blue")
    (tmp_path / "films/cut.png").write_text("x")
    assert slides(4)[0] == "outdated"
    run(tmp_path, "preflight check site.yml")
    assert slides(4)[0] == "outdated"

    files = {"a.png": "showing", "b.png": "showing", "cut.png": "cannot_show"}
    for command in ("apply", "check", "apply"):
        run(tmp_path, f"preflight {command} site.yml", 1)
        assert slides(1) == ("present", files)
    assert "CANNOT SHOW:\n  cut.png\n      Damaged" in run(tmp_path, "preflight slides")

    (tmp_path / "films/b.png").unlink()
    assert slides(1) == ("outdated", {"a.png": "showing", "cut.png": "cannot_show"})
    add_picture(tmp_path, "cut.png", "green")
    assert slides(4) == ("outdated", {"a.png": "showing", "cut.png": "showing"})

    apply(tmp_path, **inputs)
    notice = {"uses": "preflight/linux-kiosk", "with": {"url": "about:blank"}}
    (tmp_path / "notice.yml").write_text(json.dumps({"become": True, "tasks": [notice]}))
    run(tmp_path, "preflight apply notice.yml")
    assert slides(4)[0] == "replaced"
    run(tmp_path, "preflight check site.yml")
    assert slides(4)[0] == "replaced"
    apply(tmp_path, **inputs)
    assert slides(0)[0] == "present"


def test_file_that_was_rejected_from_a_list_is_named_with_its_own_folder(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    for name in ("town/a.png", "branch/b.png"):
        add_picture(tmp_path, name, "red")
    (tmp_path / "films/branch/a.png").write_text("x")
    apply(tmp_path, media_folder=["films/town", "films/branch"], slideshow=True, code=1)
    text = run(tmp_path, "preflight slides")
    assert "sign: Has these files" in text
    assert "CANNOT SHOW:\n  branch/a.png\n" in text
    schedule = "      Schedule: no end date."
    assert text.endswith(f"Showing:\n  town/a.png\n{schedule}\n  branch/b.png\n{schedule}")
