"""The expensive tests of ``../test_extensions.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize("method", ["check_batch", "apply_batch", "configure"])
def test_rejects_methods_that_were_not_negotiated(spawn: Spawn, method: str) -> None:
    host = spawn()
    host.request(2, method, {"items": []})
    assert error_of(host.frame())[0] == -32601
