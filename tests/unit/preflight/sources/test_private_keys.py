"""Which files count as private keys, judged with the tools that write them."""

import shutil
import subprocess

import pytest

from preflight.sources.private_keys import holds_private_key, is_private_key

KEYGEN = "ssh-keygen -q -f made -t"


@pytest.mark.parametrize(
    ("command", "is_key"),
    [
        (f"{KEYGEN} ed25519 -N '' && cat made", True),
        (f"{KEYGEN} ecdsa -m PEM -N '' && cat made", True),
        (f"{KEYGEN} ecdsa -m PKCS8 -N sesame && cat made", True),
        ("openssl genpkey -algorithm ed25519", True),
        ("openssl ecparam -genkey -name prime256v1", True),
        ("openssl genpkey -algorithm ed25519 | openssl pkey -pubout", False),
        (f"{KEYGEN} ed25519 -N '' && cat made.pub", False),
        (f"{KEYGEN} ed25519 -N '' && echo 'A key looks like this:' && cat made", False),
    ],
)
def test_header_decides(tmp_path, command, is_key):
    if not shutil.which(command.split()[0]):
        pytest.skip("needs the program that writes the key")
    data = subprocess.check_output(["sh", "-c", command], cwd=tmp_path)
    (tmp_path / "file").write_bytes(data)
    assert is_private_key(data) == is_key
    assert holds_private_key(str(tmp_path / "file"), len(data), command) == is_key
    (tmp_path / "file").unlink()  # further targets do not read it again
    assert holds_private_key(str(tmp_path / "file"), len(data), command) == is_key
