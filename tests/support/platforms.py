"""Skip tests on systems that cannot run them."""

import sys

import pytest


def needs_linux(reason: str) -> pytest.MarkDecorator:
    """Return a mark that skips a test elsewhere, such as on a Mac."""
    return pytest.mark.skipif(sys.platform != "linux", reason=f"needs Linux: {reason}")
