"""The report that ends the text output of a run.

``results`` and ``problems`` collect what happened from the events. ``change_text`` and ``text``
word it, and ``next_command`` says how to go on.
"""
