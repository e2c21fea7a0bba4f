"""Fingerprint the tasks of a check, and hold a reviewed apply to those fingerprints.

**A review is all or nothing for each target.** Three passes share the hooks of ``task_review.py``:

1. The check *records* a fingerprint of each task's inputs and findings (``recording.py``). A task
   *waits* if earlier ones can alter what it finds, and an edit *builds on* those that leave known
   content in its file (``forecast.py``).
2. The apply begins with a *rehearsal*: the same check again, silently, which *compares* each task
   with its fingerprint (``comparing.py``). If any differs, the target is refused untouched, with
   the list from ``differences.py``.
3. The tasks then run, and each is *enforced* to do what the rehearsal found (``enforcing.py``).
   A difference fails it, except where it waits for earlier tasks that may have caused that.
"""
