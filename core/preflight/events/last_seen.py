"""The former name of :mod:`preflight.records.last_seen`, which is public API."""

from preflight.records.last_seen import *  # noqa: F403
