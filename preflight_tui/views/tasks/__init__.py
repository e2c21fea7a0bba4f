"""Tasks and actions: their states on each target, their nesting and their cancellation."""
