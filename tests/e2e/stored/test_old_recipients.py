"""The list of a secret's recipients that 0.11.0 wrote still reveals a replaced key.

Commit 1db43fb wrote STORED with ``secret encrypt login``. Never regenerate it. The warning needs
no private key, so that was not kept.
"""

import shutil
from pathlib import Path

from pyrage import x25519

from tests.support.site import Site, sh

STORED = Path(__file__).with_name("recipients_1db43fb")
RECIPIENT = "age15fptkv40m2mqxyqn4t8pmzwhdsu97qfxpp9k730ph4zw529lxpdq94lu3z"


def test_only_a_replaced_key_draws_the_warning(tmp_path):
    site = Site(tmp_path)
    shutil.copytree(STORED, tmp_path, dirs_exist_ok=True)
    site.playbook(sh("true"))
    assert "wrong_recipients" not in site.run("validate", "site.yml")
    site.edit("preflight.yml", RECIPIENT, str(x25519.Identity.generate().to_public()))
    assert "'login' is encrypted for other keys" in site.run("validate", "site.yml")
