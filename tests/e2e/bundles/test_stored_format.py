"""A bundle staged by an earlier release still opens and applies.

``format-3.zip`` was staged by commit cc43ba4. Never regenerate it: if these tests fail, a stored
field was renamed. Keep its stored name with ``msgspec.field(name=...)``.
"""

import json
import platform
import shutil
from pathlib import Path

import pytest

from preflight.bundles.manifest import encode_manifest
from preflight.bundles.plan_file import decode_plan, encode_plan
from preflight.bundles.reader import BundleReader
from tests.support.command import preflight

BUNDLE = Path(__file__).with_name("format-3.zip")
WITH_ROLES = [
    Path(__file__).parents[1] / "stored" / name
    for name in (
        "roles_0c8820c/format-6.zip",
        "roles_76811d0/format-7.zip",
        "roles_0e942b5/format-7.zip",
        "roles_0bde79c/format-7.zip",
        "roles_1db43fb/format-7.zip",
        "roles_9313b7d/format-7.zip",
        "roles_4a449d3/format-7.zip",
        "roles_e7470c2/format-7.zip",
        "roles_a2cfbba/format-7.zip",
        "roles_90f352d/format-7.zip",
        "roles_77cfaa9/format-9.zip",
        "roles_36abdc6/format-10.zip",
        "roles_77fde20/format-11.zip",
        "inventory_90f352d/format-8.zip",
        "exhibit_76811d0/format-7.zip",
    )
]


def leaves(value, path=()):
    if not value or not isinstance(value, dict | list):
        return {(path, repr(value))}
    pairs = value.items() if isinstance(value, dict) else enumerate(value)
    return {leaf for key, child in pairs for leaf in leaves(child, (*path, key))}


@pytest.mark.parametrize("path", [BUNDLE, *WITH_ROLES], ids=lambda path: path.stem)
def test_every_stored_field_is_still_read(path):
    with BundleReader(path) as bundle:
        stored = bundle.read("plan.json")
        assert encode_manifest(bundle.manifest) == bundle.signed
    rewritten = encode_plan(decode_plan(stored))
    assert leaves(json.loads(stored)) - leaves(json.loads(rewritten)) == set()


@pytest.mark.skipif(
    (platform.system(), platform.machine()) != ("Linux", "x86_64"), reason="staged for linux/amd64"
)
def test_stored_bundle_applies(tmp_path):
    bundle = shutil.copy(BUNDLE, tmp_path)
    result = preflight(tmp_path, "apply", "--bundle", bundle, "-t", "lobby", "--skip-tags", "root")
    assert result.code == 0, result.out + result.err
    assert {file.name: file.read_text() for file in (tmp_path / "out").iterdir()} == {
        "template": "20261221 green\n",
        "loop-a": "0",
        "secret": "example-value",
        "handler": "",
        "action": "lobby-2",
        "copy": "copied\n",
        "plugin": "stamped",
    }
