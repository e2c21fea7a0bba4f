"""Decide when a target may run: concurrency slots, barriers and offline targets."""
