"""What counts as a password although nobody has declared it a secret."""

import pytest

from preflight.events.masking.credentials import has_credential
from preflight.events.masking.names import is_plaintext_password, is_sensitive_name


@pytest.mark.parametrize(
    ("name", "is_hidden", "is_warned_of"),
    [
        ("password", True, True),
        ("CMS_API_KEY", True, True),
        ("ansible_become_pass", True, True),
        ("wifi_psk", True, False),
        ("bypass", False, False),
        ("password_file", False, False),
    ],
)
def test_a_name_may_suggest_a_password(name, is_hidden, is_warned_of):
    assert is_sensitive_name(name) == is_hidden
    assert is_plaintext_password(name, "hunter2") == is_warned_of
    assert not is_plaintext_password(name, "no")


@pytest.mark.parametrize(
    ("key", "value"), [("token", ""), ("token", "{{ pin }}"), ("token", "secret:pin"), (0, "pin")]
)
def test_only_a_literal_value_under_a_name_is_a_plaintext_password(key, value):
    assert not is_plaintext_password(key, value)


@pytest.mark.parametrize(
    "text",
    [
        "PASSWORD=x",
        "https://kiosk:x@cms/",
        "/film?sig=x",
        "Bearer x",
        "login --token x",
        '<add key="Password" value="x"/>',
    ],
)
def test_text_may_hold_a_credential(text):
    assert has_credential(text)


@pytest.mark.parametrize("text", ["volume=5", "password=", "https://cms/keys", "enter a password"])
def test_a_mention_is_no_credential(text):
    assert not has_credential(text)
