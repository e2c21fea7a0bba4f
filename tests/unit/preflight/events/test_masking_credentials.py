"""Text that looks like a credential is masked, although no secret has that value."""

import pytest

from preflight.events.masking import MASK
from preflight.events.masking.credentials import has_credential, without_credentials


@pytest.mark.parametrize(
    "form",
    [
        "-----BEGIN PRIVATE KEY-----{}-----END",
        "AGE-SECRET-KEY-{}",
        "ftp://{}@127.0.0.1/film",
        *(f"/film?X-{name}={{}}&n=1" for name in ("Key", "Sig", "Auth", "Token", "Credential")),
        "curl -u me:{} 127.0.0.1",
        "BEARER {}",
        *(f"player --{name} {{}}" for name in ("pass", "token", "api-key")),
        *(f"{name} = {{}}" for name in ("Password", "secret", "token", "PSK", "api_key")),
    ],
)
def test_only_the_value_is_masked(form):
    assert without_credentials(form.format("hunter2")) == form.format(MASK)


@pytest.mark.parametrize(
    "credential",
    [
        *(f"{name}: a" for name in ("PassWord", "passwd", "Secret", "token", "psk", "API-key")),
        '<add key="token"\n  value="a">',
        "-----BEGIN PRIVATE KEY-----",
        "AGE-SECRET-KEY-1",
        "ftp://me:a@127.0.0.1",
        *(f"/film?{name}=a" for name in ("key", "sig", "Signature", "auth", "s\u0131g")),
        "Bearer a",
        *(f"player --{name} a" for name in ("pass", "password", "token", "api-key")),
        *(f"{name}=word" for name in ("db_pass", "dbPass", "pass")),
    ],
)
def test_credential_is_found_after_many_harmless_uses_of_its_word(credential):
    harmless = "\u0130 \u00df http://127.0.0.1/a passes secrets tokens psks apis signs\n" * 2000
    assert not has_credential(harmless)
    assert has_credential(harmless + credential)
