"""The former name of :mod:`preflight.records.run_folders`, which is public API."""

from preflight.records.run_folders import *  # noqa: F403
from preflight.records.run_folders import RecordWriter

History = RecordWriter
"""The released name of :class:`RecordWriter`."""
