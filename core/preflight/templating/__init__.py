"""The template language: a sandboxed subset of Jinja2."""
