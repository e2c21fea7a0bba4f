"""What counts as a password although nobody has declared it a secret."""

import pytest

from preflight.events.masking.credentials import has_credential, without_credentials
from preflight.events.masking.names import is_plaintext_password, is_sensitive_name
from preflight.run.inputs.displayed_params import display_params
from tests.support.site import Site


@pytest.mark.parametrize(
    ("name", "is_hidden", "is_warned_of"),
    [
        ("password", True, True),
        ("CMS_API_KEY", True, True),
        ("ansible_become_pass", True, True),
        ("wifi_psk", True, False),
        ("password_hash", True, False),
        ("Authorization", True, False),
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


@pytest.mark.parametrize("lock", ["!", "!!", "*"])
def test_lock_marker_is_no_password(lock):
    assert not is_plaintext_password("password", lock)
    assert is_plaintext_password("password", f"{lock}hunter2")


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


@pytest.mark.parametrize("name", ["AuthPass", "smtp_pass", "DB_PASS", "mysql-pass", "proxy_pass"])
@pytest.mark.parametrize("value", ["hunter2", "12345678", "80s-music", "nothing"])
def test_pass_as_the_last_word_is_hidden_without_a_warning(name, value):
    assert not is_plaintext_password(name, value)
    for form in ("{}={}", "{} = {}", "{}: '{}'", '"{}": "{}"'):
        assert has_credential(form.format(name, value))
        assert value not in without_credentials(form.format(name, value))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("proxy_pass", "http://127.0.0.1:8080"),
        ("fastcgi_pass", "php"),
        ("uwsgi_pass", "unix:/run/cms.sock"),
        ("grpc_pass", "127.0.0.1:9000"),
        ("bypass", "cache"),
        ("COMPASS", "north"),
        ("low_pass", "80"),
        ("HighPass", "0.5"),
        ("two_pass", "true"),
        ("pass_file", "/etc/key"),
    ],
)
def test_pass_has_other_meanings(name, value):
    assert not is_plaintext_password(name, value)
    for form in ("{} {};", "{}={}", "{} = {}", "{}: {}", "{}: '{}'", '"{}": "{}",'):
        text = form.format(name, value)
        assert not has_credential(text)
        assert without_credentials(text) == text


@pytest.mark.parametrize("text", ["except OSError:\n    pass\n", "# Second pass: sort", "DB_PASS="])
def test_pass_in_code_or_prose_is_no_credential(text):
    assert not has_credential(text)


@pytest.mark.parametrize("prefix", ["$6$salt$", "!$6$rounds=5000$salt$", "$y$j9T$salt$"])
def test_hash_is_hidden_but_is_no_plain_text(prefix):
    hashed = prefix + "a" * 43
    assert not is_plaintext_password("password", hashed)
    assert is_plaintext_password("password", prefix)
    shown = display_params({"password_hash": hashed, "users": [{"password_hash": hashed}]}, str)
    assert prefix not in str(shown)


def test_content_that_the_diff_hides_is_not_recorded_as_a_param(tmp_path):
    site = Site(tmp_path)
    site.playbook(
        {"file": {"dest": f"{tmp_path}/a", "content": "for everybody"}},
        {"file": {"dest": f"{tmp_path}/b", "content": "hunter2", "mode": "0600"}},
        {"file_line": {"path": f"{tmp_path}/c", "line": "hunter2", "show_diff": False}},
    )
    events = site.run("check", "site.yml", "--output", "json")
    assert '"content":"for everybody"' in events
    assert "hunter2" not in events
