"""Code that the Windows modules share."""
