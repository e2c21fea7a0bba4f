"""The renderer reads no secret that the text of its template does not announce."""

import pytest

from preflight.plan.offline import OfflineRenderer
from preflight.templating.secret_names import secret_names

KNOWN = {"db", "db-a", "my key"}


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("no secret here: db", set()),
        ("secret:db-a", {"db-a"}),
        ("secret:my key", {"my key"}),
        ("{{ secret ( 'db' ) }}{{ secret(\"my key\") }}", {"db", "my key"}),
        ("secret:db-{{ room }}", KNOWN),
        ("secret:my {{ 'key' }}", KNOWN),
        ("{{ secret('db-' ~ room) }}", KNOWN),
        ("{{ secret('db' '-a') }}", KNOWN),
    ],
)
def test_names_cover_what_is_read(text, names):
    renderer = OfflineRenderer({"room": "a"})
    rendered = renderer.value(text, renderer.root)
    assert rendered.error is None
    assert set(rendered.secrets) <= secret_names([text], KNOWN) == names
