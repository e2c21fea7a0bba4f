"""Code that the built-in modules share."""
