"""Hosts, groups and their variables, from ``preflight.yml`` and the files that it names."""
