"""The command line as a Windows program in Wine, with local and WinRM targets."""

import json

import pytest

from tests.support.waiting import wait_until
from tests.support.wine import wine as wine

pytestmark = pytest.mark.xdist_group("wine-controller")


@pytest.fixture(autouse=True)
def leaves_nothing_behind(wine):
    yield
    wait_until(lambda: not wine.processes(), lambda: f"still running: {wine.processes()}")
    assert not list(wine.drive_c.glob("users/**/Temp/preflight-*/journal"))


def test_contended_lock_is_refused(wine):
    script = (
        "import pathlib; from preflight.system.locks import lock_until_exit; "
        "print([lock_until_exit(pathlib.Path('C:/locked')) for _ in range(2)])"
    )
    assert wine.python("-c", script).stdout.strip() == "[True, False]"


PRIVATE_DIRECTORIES = r"""
import json, os, sys
from pathlib import Path
from preflight.system.paths import make_private_directory

calls = []

def record(event, args):
    if event == "os.mkdir" and str(args[0]).endswith("private"):
        calls[-1].append(oct(args[1]))
    elif event == "subprocess.Popen":
        calls[-1].append(args[1].replace(os.getlogin(), "ME").lower())

sys.addaudithook(record)
for path in (Path.home() / "private", Path("C:/private"), Path("C:/private")):
    calls.append([])
    make_private_directory(path)
    assert path.is_dir()
print(json.dumps(calls))
"""


def test_private_directory_never_shuts_out_its_own_account(wine):
    """Wine keeps no ACLs, so this observes the calls. Mode 0o700 would admit only the owner."""
    result = wine.python("-c", PRIVATE_DIRECTORIES)
    assert result.returncode == 0, result.stderr
    grant = r"c:\windows\system32\icacls.exe c:\private /grant me:(oi)(ci)f"
    assert json.loads(result.stdout) == [["0o777"], ["0o700", grant], []]
