"""With ``idle_minutes``, the next visitor finds nothing of the last one."""

import json

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.modules.test_linux_app import UID

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site

POLICY = "chromium/policies/managed/preflight-idle.json"


def test_policy_is_for_the_account_and_goes_with_the_input(kiosk):
    inputs = {"url": "/srv", "package": "", "username": "kiosk"}
    kiosk.converge("linux-browser", inputs | {"idle_minutes": 1})
    stat = (kiosk.etc / POLICY).stat()
    assert (stat.st_uid, stat.st_gid, stat.st_mode & 0o777) == (0, UID, 0o640)
    assert json.loads((kiosk.etc / POLICY).read_text()) == {
        "AutofillAddressEnabled": False,
        "AutofillCreditCardEnabled": False,
        "PasswordManagerEnabled": False,
        "PasswordManagerBlocklist": ["*"],  # for passwords that were saved before the policy
    }
    kiosk.converge("linux-browser", inputs)
    assert not (kiosk.etc / POLICY).exists()
