"""The result of a check for a reviewer, in the console or as Markdown."""
