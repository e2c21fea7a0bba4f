"""The former name of :mod:`preflight.text`, which is public API."""

from preflight.text import *  # noqa: F403
