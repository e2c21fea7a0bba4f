"""The lines of task output and of log files, and the search in them."""
