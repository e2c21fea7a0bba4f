"""Digests of the files that tasks read on the controller."""
