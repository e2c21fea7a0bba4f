"""Search the manual, and generate its reference of the modules."""
