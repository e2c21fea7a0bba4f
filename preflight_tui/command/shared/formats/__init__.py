"""The output formats: text, JSON, JUnit, Markdown and CSV."""
