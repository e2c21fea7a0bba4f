"""A saved review serves every recipient, and its author knows what it gives away."""

import json
import shutil
from base64 import b64decode

import pyrage
import pytest

from tests.support.command import environment, preflight
from tests.support.site import Site, sh


@pytest.mark.parametrize("content", ["secret:pin", "hidden-pin"])
def test_another_recipient_applies_the_review(tmp_path, content):
    author, job, outsider = (pyrage.x25519.Identity.generate() for _ in range(3))
    recipients, out = [author.to_public(), job.to_public()], tmp_path / "out"
    secrets = {"recipients": list(map(str, recipients)), "entries": {"pin": {"file": "pin.age"}}}
    task = {"name": "pin", "file": {"dest": str(out), "content": content, "mode": "0600"}}
    (tmp_path / "preflight.yml").write_text(json.dumps({"secrets": secrets}))
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))

    def run(key, *args, pin=b"hidden-pin"):
        (tmp_path / "pin.age").write_bytes(pyrage.encrypt(pin, recipients))
        shutil.rmtree(tmp_path / ".preflight", ignore_errors=True)
        env = environment(tmp_path, PREFLIGHT_AGE_IDENTITY=str(key))
        return preflight(tmp_path, *args, env=env).code

    assert run(author, "check", "site.yml", "--save", "seen.json") == 0
    stored = json.loads((tmp_path / "seen.json").read_text())["review"]["encrypted_key"]
    with pytest.raises(pyrage.DecryptError):
        pyrage.decrypt(b64decode(stored), [outsider])
    apply = ("apply", "--reviewed", "seen.json")
    if content == "secret:pin":
        assert run(job, *apply, pin=b"swapped-pin") == 3
    else:
        assert run(outsider, *apply) == 3
    assert (run(job, *apply), out.read_text()) == (0, "hidden-pin")


def test_saving_a_password_warns_without_showing_it(tmp_path):
    Site(tmp_path).playbook(sh("true"))
    risky = ["db.password=hunter2", "vnc_pass=hunter2", "url=http://me:hunter2@127.0.0.1"]
    flags = [f"-e{each}" for each in (*risky, "bypass=1", "token=")]
    done = preflight(tmp_path, "check", "site.yml", "--save", "seen.json", *flags)
    shown = done.out + done.err
    for override in risky:
        assert f"--save stores -e {override.partition('=')[0]} in plain text" in shown
    for absent in ("hunter2", "stores -e bypass", "stores -e token"):
        assert absent not in shown


def test_apply_outside_the_project_says_where_to_run_it(tmp_path):
    for name in ("project", "other"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "preflight.yml").write_text("{}")
    (tmp_path / "project/site.yml").write_text("tasks: [{shell: {cmd: 'true'}}]")
    preflight(tmp_path / "project", "check", "site.yml", "--save", "../seen.json")
    applied = preflight(tmp_path / "other", "apply", "--reviewed", "../seen.json")
    assert (applied.code, "folder where it was checked" in applied.err) == (2, True)
    (tmp_path / "seen.json").rename(tmp_path / "project/seen.json")  # now it shows the way
    applied = preflight(tmp_path / "other", "apply", "--reviewed", "../project/seen.json")
    assert (applied.code, "1 changed" in applied.out) == (0, True), applied.err
