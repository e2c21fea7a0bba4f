"""Prepare a run from a command's arguments, and start it here or in the console."""
