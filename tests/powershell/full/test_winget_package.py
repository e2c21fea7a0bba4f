"""The expensive tests of ``../test_winget_package.py``."""

from tests.powershell.test_winget_package import install_for_system
from tests.powershell.test_winget_package import pytestmark as pytestmark


async def test_account_without_a_source_installs_as_system(bench, machine):
    message = "Redémarrez votre PC pour terminer l'installation."
    install_for_system(machine, message=message)
    packages = [{"id": "A.B", "args": ["--override", '/D="C:\\a b" %x%']}, "Listed.App"]
    check = await bench.check("winget_package", packages=packages)
    assert [change.path for change in check.changes] == ["A.B"]
    await bench.apply("winget_package", packages=packages)
    (line,) = machine["winget"]["installs"]
    assert line.endswith(r'--scope machine --source winget --override "/D=\"C:\a b\" %x%"')
    assert (await bench.check("reboot", condition="if_needed")).needs_change
    assert (machine["tasks"], list(machine.folder.glob("temp/preflight-*.ps1*"))) == ({}, [])
