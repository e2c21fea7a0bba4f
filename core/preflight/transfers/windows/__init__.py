"""The operations on Windows targets, with their PowerShell in ``scripts``."""
