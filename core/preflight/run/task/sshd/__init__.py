"""Let a target's sshd judge its own configuration, whichever module has changed it.

``guard.py`` restores a configuration that sshd no longer accepts, and ``settings.py`` reports the
lines that sshd ignores. Both run the scripts in ``scripts.py``, at the times that
``../sshd_judge.py`` chooses. Windows targets are not asked.
"""
