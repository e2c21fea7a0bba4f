"""Variants of ``raw_plugin`` with one injected fault each."""

from __future__ import annotations

import sys
from pathlib import Path

SHEBANG = f"#!{sys.executable} -IS"
_START = """\
{first}
import sys
sys.path.append({folder!r})
import raw_plugin
raw_plugin.FAULT = {fault!r}
raw_plugin.SCHEMA = {schema!r}
raw_plugin.run()
"""
PARAMS: dict[str, object] = {"folder": "/srv/demo"}

Schema = dict[str, object] | None
SCHEMA: Schema = {"type": "object", "required": ["folder"]}


def write_faulty_plugin(folder: Path, fault: str = "", schema: Schema = SCHEMA) -> Path:
    """Write the plugin ``demo`` with an optional fault and return its path."""
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / "preflight-plugin-demo"
    here = str(Path(__file__).parent)
    text = _START.format(first=SHEBANG, folder=here, fault=fault, schema=schema)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o755)
    return path


FAULTS = {
    "wrong version": "V2-HS-02",
    "wrong name": "V2-HS-03",
    "invalid capabilities": "V2-HS-04",
    "accepts any version": "V2-HS-05",
    "works before the handshake": "V2-OR-01",
    "accepts a second initialize": "V2-OR-02",
    "output before the handshake": "V2-OR-03",
    "output after the result": "V2-OR-04",
    "does not wait for an operation": "V2-OR-05",
    "never answers a check": "V2-OR-06",
    "no jsonrpc": "V2-FR-01",
    "crashes on unknown notifications": "V2-FR-02",
    "crashes on CRLF": "V2-FR-04",
    "crashes on invalid JSON": "V2-FR-05",
    "crashes on a byte order mark": "V2-FR-06",
    "echoes ids as text": "V2-ID-01",
    "answers twice": "V2-ID-03",
    "answers unknown methods": "V2-ID-04",
    "accepts any id": "V2-ID-05",
    "accepts a duplicate id": "V2-ID-07",
    "prints": "V2-SO-01",
    "crashes on a large line": "V2-OV-01",
    "large frames": "V2-OV-03",
    "does not exit": "V2-EO-01",
    "leaves a child": "V2-EO-01",
    "invalid schema": "V2-SC-01",
    "external schema reference": "V2-SC-01",
    "schema rejects the params": "V2-SC-02",
    "a check without its result": "V2-IM-01",
    "apply returns a string": "V2-IM-01",
    "a check that writes": "V2-IM-02",
    "never converges": "V2-IM-03",
    "appends on every apply": "V2-IM-04",
    "ignores a cancel": "V2-GR-01",
    "crashes on an idle cancel": "V2-CA-01",
    "does not forward a cancel": "V2-CA-02",
    "ignores a cancel at a later operation": "V2-CO-01",
    "hangs after a cancel": "V2-CO-02",
    "checks only one file": "V2-KO-01",
    "batch results differ": "V2-BA-01",
    "stops at a bad item": "V2-BA-01",
    "non-integer batch index": "V2-BA-01",
    "loses the last item of an apply": "V2-BA-02",
    "ignores common args": "V2-BA-03",
    "does not recheck": "V2-BA-04",
    "denies its change": "V2-EX-08",
    "changed is a string": "V2-EX-08",
    "works if an apply follows": "V2-EX-08",
}
"""The single requirement that each fault breaks."""
