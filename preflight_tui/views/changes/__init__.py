"""What tasks change: diffs, and how they are grouped and compared across machines."""
