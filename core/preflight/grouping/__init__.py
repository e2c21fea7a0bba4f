"""Decide which machines have the same change or the same cause of a failure."""
