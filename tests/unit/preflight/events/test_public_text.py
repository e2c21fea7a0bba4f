"""A text that is marked as public keeps a secret that happens to be a part of it."""

from preflight.events.masking import Secrets


def test_only_a_secret_within_the_exact_text_is_shown():
    secrets = Secrets(["prod", "tion and more", "door"])
    for text in ("Set up production", "door "):
        secrets.add_public(text)
    assert secrets.mask("Set up production: prod") == "Set up production: ******"
    assert secrets.mask("production") == "******uction"
    assert secrets.mask("Set up production and more") == "Set up produc******"
    assert secrets.mask("door opens") == "****** opens"
