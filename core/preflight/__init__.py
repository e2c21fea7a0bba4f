"""The preflight engine. It has no user interface."""

__version__ = "0.16.0"
