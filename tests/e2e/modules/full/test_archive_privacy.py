"""The expensive tests of ``../test_archive_privacy.py``."""

import pytest

from tests.e2e.modules.test_archive_privacy import OLD, update
from tests.e2e.modules.test_archive_privacy import dest as dest


def test_archive_of_only_private_files_is_installed_and_updated(tmp_path, dest):
    for file in dest.iterdir():
        file.unlink()
    assert update(tmp_path, dest, page_mode=0o600).code == 0
    (dest / ".env").write_bytes(OLD)
    assert update(tmp_path, dest, page_mode=0o600).code == 0
    assert (dest / ".env").read_bytes() == b""
    assert (dest / ".env").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(
    ("mode", "when", "is_refused"),
    [("0644", True, False), ("0644", False, True), ("0600", True, True)],
)
def test_another_task_can_declare_the_file_public(tmp_path, dest, mode, when, is_refused):
    done = update(tmp_path, dest, {"file": {"dest": f"{dest}/.env", "mode": mode}, "when": when})
    assert ("private_source" in done.out + done.err) == is_refused
    assert (dest / ".env").read_bytes() == (OLD if is_refused else b"")
