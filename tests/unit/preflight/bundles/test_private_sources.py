"""Which sources count as private in a bundle that does not list them."""

from types import SimpleNamespace

import pytest

from preflight.bundles.manifest import BundledFile
from preflight.bundles.private_sources import private_sources


@pytest.mark.parametrize(
    ("commit", "page_mode", "is_legacy", "expected"),
    [
        ("", 0o600, False, ["files/key", "files/page"]),
        ("abc", 0o644, False, ["files/key"]),
        ("abc", 0o600, False, []),
        ("", 0o600, True, []),
    ],
)
def test_older_bundle_is_judged_by_its_modes(commit, page_mode, is_legacy, expected):
    modes = {"files/key": 0o600, "files/page": page_mode, "secrets/a": 0o600}
    files = {name: BundledFile(sha256="", size=1, mode=mode) for name, mode in modes.items()}
    bundle = SimpleNamespace(manifest=SimpleNamespace(files=files, commit=commit))
    assert private_sources(bundle, is_legacy=is_legacy) == expected
