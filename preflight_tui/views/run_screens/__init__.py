"""The text of a run's screens and dialogs in the console."""
