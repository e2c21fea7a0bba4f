"""The expensive tests of ``../test_review_file.py``."""

import json
import shutil
from base64 import b64decode

import pyrage
import pytest

from tests.support.command import environment, preflight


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
