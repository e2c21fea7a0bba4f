"""The manual as a site. See ``mkdocs.yml``."""
