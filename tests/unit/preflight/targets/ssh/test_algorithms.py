"""Algorithm lists in ``ssh_config`` have the same meaning as in OpenSSH."""

from __future__ import annotations

import subprocess

import pytest

from preflight.errors import TargetUnreachable
from preflight.targets.ssh.algorithms import algorithm_options, apply_spec
from preflight.targets.ssh.hostkeys import KnownHosts
from preflight.targets.ssh.route import AuthConfig, Endpoint
from tests.support.openssh import ssh_skip_reason


def ssh(*args: str) -> list[str]:
    return subprocess.run(
        ["ssh", "-F", "none", *args], capture_output=True, text=True, check=True
    ).stdout.split()


def resolved(*args: str) -> list[str]:
    """Return the key exchanges that ssh would offer."""
    output = ssh("-G", *args, "nowhere.invalid")
    return output[output.index("kexalgorithms") + 1].split(",")


@pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")
@pytest.mark.parametrize(
    "spec",
    [
        "curve25519-sha256",
        "diffie-hellman-group14-sha256,ecdh-sha2-nistp256",
        "+diffie-hellman-group1-sha1,curve25519-sha256",
        "^diffie-hellman-group1-sha1,curve25519-sha256",
        "-ecdh*,curve25519-sha256",
    ],
)
def test_a_list_is_changed_as_ssh_changes_it(spec: str) -> None:
    known = ssh("-Q", "kex")
    assert apply_spec(spec, resolved(), known.__contains__) == resolved(
        "-o", f"KexAlgorithms={spec}"
    )


@pytest.mark.parametrize("spec", ["-*", "of-tomorrow"])
@pytest.mark.parametrize("option", ["kexalgorithms", "ciphers", "macs", "hostkeyalgorithms"])
def test_empty_list_is_an_error(tmp_path, option, spec):
    with pytest.raises(
        TargetUnreachable, match="in ssh_config leaves no supported algorithm"
    ) as error:
        options_for(tmp_path, {option: spec})
    keyword, advised = str(error.value).split("'")[-2].split()
    assert keyword.lower() == option
    assert advised.split(",")[-1] in str(options_for(tmp_path, {option: advised}))


def test_names_that_only_openssh_knows_are_skipped(tmp_path):
    options = options_for(tmp_path, {"ciphers": "^of-tomorrow,aes128-ctr", "macs": "+of-tomorrow"})
    assert options["encryption_algs"] == "^aes128-ctr"
    assert "mac_algs" not in options


def test_configured_ciphers_replace_the_preference_for_gcm(tmp_path):
    assert options_for(tmp_path, {})["encryption_algs"].startswith("^aes256-gcm@openssh.com")
    chacha = "chacha20-poly1305@openssh.com"
    assert options_for(tmp_path, {"ciphers": chacha})["encryption_algs"] == chacha


def options_for(folder, algorithms):
    endpoint = Endpoint(
        address="web",
        port=22,
        username="me",
        auth=AuthConfig(),
        known_hosts=KnownHosts(folder / "known_hosts"),
        algorithms=algorithms,
    )
    return algorithm_options(endpoint, certificates=True)
