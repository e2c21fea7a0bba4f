"""Let a project know the files of a folder, so that a check shows their lines."""

import hashlib

from preflight.sources.sync_memory import SyncMemory


def remember_as_applied(project, target, folder):
    """Pretend that the last apply has left these files."""
    files = [
        (path.relative_to(folder).as_posix(), hashlib.sha256(path.read_bytes()).hexdigest())
        for path in folder.rglob("*")
        if path.is_file()
    ]
    SyncMemory(project).save_versions(target, str(folder), files)
