"""The former name of :mod:`preflight.debug_log`, which is public API."""

from preflight.debug_log import *  # noqa: F403
