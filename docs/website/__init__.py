"""The manual as a site. Build it with ``python -m docs.website``."""
