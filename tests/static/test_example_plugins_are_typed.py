"""Type-check the example plugins, which pyright skips because they have no ``.py`` suffix."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PYRIGHT = shutil.which("pyright", path=str(ROOT / ".venv" / "bin")) or shutil.which("pyright")


@pytest.mark.skipif(PYRIGHT is None, reason="pyright is not installed: nothing was type-checked")
def test_example_plugins_pass_strict_type_checking(tmp_path: Path) -> None:
    assert PYRIGHT is not None
    for script in sorted((ROOT / "plugins").glob("preflight-plugin-*")):
        shutil.copy(script, tmp_path / f"{script.name.replace('-', '_')}.py")
    config = {
        "include": ["."],
        "extraPaths": [str(ROOT / "plugins")],
        "typeCheckingMode": "strict",
        "pythonVersion": "3.11",
    }
    (tmp_path / "pyrightconfig.json").write_text(json.dumps(config), encoding="utf-8")
    result = subprocess.run(
        [PYRIGHT, "-p", str(tmp_path), "--outputjson"], capture_output=True, check=False
    )
    report = json.loads(result.stdout)
    assert [f"{d['file']}: {d['message']}" for d in report["generalDiagnostics"]] == []
    assert report["summary"]["filesAnalyzed"] >= 3
