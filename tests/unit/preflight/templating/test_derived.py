"""A filter does not unmask a secret."""

import pytest

from preflight.templating.derived import DerivedSecrets
from preflight.templating.template import Scope, render

SECRETS = {"pw": "Sommer%27x", "door": '{"pin": 48291736, "open": true}'}


@pytest.mark.parametrize(
    ("expression", "masked"),
    [
        ("secret('pw') | replace('%', '%%')", ["Sommer%%27x"]),
        ("secret('pw').replace('%', '').upper()", ["Sommer27x", "SOMMER27X"]),
        ("secret('pw') | reverse | title", ["x72%remmoS", "X72%remmos"]),
        ("[secret('pw'), 'public'] | map('upper') | join", ["SOMMER%27X"]),
        ("(secret('door') | from_json).pin | float", ["48291736", "48291736.0"]),
        ("('me:' ~ secret('pw')) | replace('%', '')", ["me:Sommer27x"]),
        ("('me:' ~ secret('pw')) | trim | split(':')", []),
        ("('http://me:' ~ secret('pw') ~ '@server') | urlsplit('hostname')", []),
        ("[secret('pw') | length, secret('pw') | bool, secret('pw').count('m')]", []),
        ("secret('pw') | ternary('enabled', 'disabled')", []),
    ],
)
def test_what_is_masked(expression, masked):
    hidden = []
    secrets = DerivedSecrets(SECRETS.get, hidden.append)
    render(f"{{{{ {expression} }}}}", Scope(secret=secrets.find, on_derived=secrets.mask_derived))
    assert hidden == masked
