"""Take the demo's tour in tmux."""


def take_step(terminal, stop):
    """Press the keys of one of the recording's stops, and wait for its texts."""
    for key in stop.keys.split():
        terminal.keys(key.capitalize() if len(key) > 1 else key)
    terminal.sees(*stop.texts)
    if stop.keys == "m r":  # the question opens by itself, so it ignores keys for a moment
        terminal.reads()
