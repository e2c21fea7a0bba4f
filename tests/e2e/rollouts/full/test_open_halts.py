"""The expensive tests of ``../test_open_halts.py``."""

import pytest

from tests.e2e.rollouts.test_open_halts import HEALTH, SETTING, WAVES, Screens
from tests.support.site import sh


def test_a_halt_closes_although_its_task_has_nothing_to_do_elsewhere(tmp_path):
    site = Screens(tmp_path)
    probe = {**sh("printf {{ at }}"), "register": "who"}
    site.halt(probe, {**SETTING, "when": "who.stdout == 'a'"})
    site.write("mended", "")
    site.apply(*WAVES)
    assert "rollout_stopped" not in site.apply()


@pytest.mark.parametrize("edit", ["rekey", "thumbnails"])
def test_a_halt_outlasts_edits_that_fix_nothing(tmp_path, edit):
    site = Screens(tmp_path)
    site.inventory()
    site.write("slides/one", "1")
    site.write("value", "bad setting")
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.run("secret", "encrypt", "word", "--from-file", "value", "--identity", "key.txt")
    slides = {"sync": {"src": "slides", "dest": f"{tmp_path}/{{{{ at }}}}.slides"}}
    site.playbook(slides, {"file": {"dest": "{{ at }}", "content": "secret:word"}}, health=HEALTH)
    site.apply(*WAVES, code=1)
    site.apply(code=1)
    assert site.having("bad setting") == "a"
    if edit == "rekey":
        site.run("secret", "rekey")
    else:
        site.write("slides/Thumbs.db", "1")
    assert "rollout_stopped" in site.apply(code=1)
    assert site.having("bad setting") == "a"
