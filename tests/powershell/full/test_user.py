"""The expensive tests of ``../test_user.py``."""

import pytest

from tests.powershell.test_user import pytestmark as pytestmark


@pytest.mark.parametrize("users", [{}, {"kiosk": {"password": "", "member": [], "expires": True}}])
async def test_password_never_expires(bench, machine, users):
    machine["users"] = users
    await bench.converge("user", name="kiosk")
    assert "expires" not in machine["users"]["kiosk"]
    await bench.converge("user", name="kiosk", password_expires=True)
    assert machine["users"]["kiosk"]["expires"]
