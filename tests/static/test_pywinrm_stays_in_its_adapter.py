"""Only the WinRM client uses more of pywinrm than its exceptions."""

import re
from pathlib import Path

from preflight.targets.winrm import client


def test_only_the_adapter_imports_more_than_pywinrms_exceptions():
    adapter = Path(client.__file__)
    pattern = re.compile(rb"^\s*(from|import) winrm(?!\.exceptions)", re.MULTILINE)
    sources = adapter.parents[2].rglob("*.py")
    assert [path for path in sources if pattern.search(path.read_bytes())] == [adapter]
