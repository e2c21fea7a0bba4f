"""Inspect a path on a POSIX target, and set its mode, owner and group."""
