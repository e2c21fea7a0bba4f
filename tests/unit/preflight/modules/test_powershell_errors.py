"""The message of an error in the layout of PowerShell 5.1, which is imitated here."""

import pytest

from preflight.events.masking import MASK, Secrets
from preflight.interfaces.target import ExecResult
from preflight.modules.powershell_errors import last_error


@pytest.mark.parametrize(
    "position",
    [
        "At line:3 char:1",
        "At C:\\Users\\A B\\Temp\\a.scr\nipt.ps1:3 \nchar:1",
        "Au caractère C:\\Temp\\a.script.ps1:3 : 1",
        "In C:\\Temp\\a.script.ps1:3 Zeichen:1",
    ],
)
def test_a_wrapped_message_is_whole_and_masked_without_a_record(position):
    text = f"Get-A : a\nb\nc hunt \n er22 d\n{position}\n+ Get-A\n + FullyQualifiedErrorId : A\n"
    found = last_error(ExecResult(stderr=text.encode()), Secrets(["hunter22"]).mask)
    assert found == (f"Get-A : a b c {MASK} {MASK} d", "")


def test_the_record_needs_no_known_position():
    text = "tr \n ès mal\n?\n+ throw\n + FullyQualifiedErrorId : A\n"
    text += "preflight-error-record:3::tr%C3%A8s%20mal\r\n"
    assert last_error(ExecResult(stderr=text.encode()), str) == ("très mal", "3")
