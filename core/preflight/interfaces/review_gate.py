"""The review gate for work that no review covers."""

from __future__ import annotations

from preflight.interfaces.module import ReviewGate

NO_REVIEW = ReviewGate()
"""Allows everything. For work that is no task of a playbook, such as a trial by ``doctor``."""
