"""The one way in which a built-in module writes a file on a target.

A module only computes the new content. This package does the rest, and owns the guards of a write:

- ``write.py`` has :class:`FileWrite`, which checks, shows and performs one write.
- ``editor.py`` has :class:`FileEditor`, the base of a module that edits a part of a file.
- ``excerpts.py`` finds the part of a file that an edit changes.
- ``scripts.py`` lets a shell script replace a system file, such as ``/etc/hostname``.
"""
