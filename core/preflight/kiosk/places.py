"""Say where the folders of a kiosk's ``media_folder`` are on the machine.

A single folder fills the player's own. Each folder of a list gets a subfolder there, such as
``2-branch``. The player sorts by path, so the number keeps the list's order. The name lets an
operator read the player's log, and keeps a folder from inheriting the files of the one it replaces.
Machines store these names, so changing the rule would restart every player that has a list.
"""

from __future__ import annotations

import re

from preflight.parsing.nested import as_list

_MAX_NAME_CHARS = 40


def media_places(media_folder: object) -> dict[str, str]:
    """Return each folder as the playbook names it, by its place, in the order of playing.

    A place is what precedes a file's name in the player's folder: "" or one like ``2-branch/``.
    """
    written = as_list(media_folder) or [media_folder]
    folders = [str(each) for each in written if each not in (None, "", [])]
    if len(folders) == 1:
        return {"": folders[0]}
    return {f"{number}-{_name(folder)}/": folder for number, folder in enumerate(folders, 1)}


def _name(folder: str) -> str:
    """Take only the last part, since the rest of a full path differs between checkouts.

    The player would read brackets as a rule, and a suffix such as ``.thm`` as a thumbnail's.
    """
    last = re.split(r"[/\\]", folder.rstrip("/\\"))[-1]
    return re.sub(r"[^\w-]+", "_", last)[:_MAX_NAME_CHARS]
