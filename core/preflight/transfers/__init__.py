"""Compare folders, and upload what differs so that it can resume."""
