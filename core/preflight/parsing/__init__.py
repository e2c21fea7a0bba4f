"""Decode and parse YAML files, with source positions for error messages."""
