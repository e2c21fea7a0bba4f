"""The preflight engine. It has no user interface."""

__version__ = "0.20.0"
