"""The former name of :mod:`preflight.records.run_folders`, which is public API."""

from preflight.records.run_folders import *  # noqa: F403
