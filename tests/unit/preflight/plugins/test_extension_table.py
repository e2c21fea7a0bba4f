"""The host's table of extensions, compared with the SDK and the manual, which cannot import it."""

from pathlib import Path

from preflight.plugins.extensions import EXTENSIONS, HANDLE_OPERATIONS, VENDOR_PREFIX
from preflight_sdk import protocol as sdk
from preflight_sdk.testing import Harness

MANUAL = Path(__file__).parents[4] / "docs" / "plugins"


def test_the_sdk_knows_the_same_extensions():
    texts = [value for value in vars(sdk).values() if isinstance(value, str)]
    assert {text for text in texts if text.startswith(VENDOR_PREFIX)} == set(EXTENSIONS)


def test_the_sdks_harness_offers_what_verify_always_offers():
    offered = set()

    class Plugin:
        def configure(self, ctx, config):
            offered.update(name for name in EXTENSIONS if ctx.has_capability(name))

    Harness(Plugin)
    assert offered == {name for name, each in EXTENSIONS.items() if each.is_always_in_verify}


def test_the_manual_mentions_every_extension_and_operation():
    text = "".join(page.read_text("utf-8") for page in MANUAL.glob("*.md"))
    assert [name for name in (*EXTENSIONS, *HANDLE_OPERATIONS) if name not in text] == []
