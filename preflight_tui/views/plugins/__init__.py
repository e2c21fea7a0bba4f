"""Plugins: their processes, capabilities and params."""
