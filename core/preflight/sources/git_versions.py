"""Ask Git whether it has a version of a file, of which only the size and the SHA-256 are known."""

from __future__ import annotations

import hashlib
import os
import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from contextlib import suppress

from preflight.system.git import NoAnswerError, ask_git

_MAX_COMMITS = 1000  # of those that change one of the files
_MAX_CANDIDATES = 1000  # versions of one size
_TIMEOUT_S = 10


class GitVersions:
    """The committed versions of the files with these base ``names``. All methods block.

    A file's folder does not count, since the source may have been moved within its repository.
    """

    def __init__(self, folder: str, names: Collection[str]) -> None:
        self._folder = folder
        self._blobs: defaultdict[tuple[str, int], list[bytes]] = defaultdict(list)  # by name, size
        self._digests: dict[tuple[str, int], set[str]] = {}
        with suppress(NoAnswerError):
            versions = self._versions(names)
            blobs = (blob for blob, _ in versions)
            sizes = self._cat_file("--batch-check=%(objectsize)", blobs).splitlines()
            for (blob, name), size in zip(versions, sizes, strict=False):
                if size.isdigit():  # or else the blob is missing
                    self._blobs[name, int(size)].append(blob)

    def has(self, name: str, size: int, sha256: str) -> bool:
        key = name, size
        if key not in self._digests:
            self._digests[key] = digests = set[str]()
            if blobs := self._blobs[key][:_MAX_CANDIDATES]:
                with suppress(NoAnswerError):
                    # With an empty format, each content stands between two line breaks.
                    output = self._cat_file("--batch=", blobs)
                    for start in range(1, len(output), size + 2):
                        digests.add(hashlib.sha256(output[start : start + size]).hexdigest())
        return sha256 in self._digests[key]

    def _versions(self, names: Collection[str]) -> list[tuple[bytes, str]]:
        """Return the ID and the base name of each version, latest first."""
        patterns = (":(top,glob)**/" + re.sub(r"[][*?\\]", r"\\\g<0>", name) for name in names)
        log = self._git(
            *("-c", "log.follow=false", "-c", "log.showRoot=true", "log", "--all", "-m"),
            *("--full-history", f"--max-count={_MAX_COMMITS}", "--format=", "--no-show-signature"),
            *("--raw", "-z", "--no-abbrev", "--no-renames", "--", *patterns),
        )
        found = re.findall(rb":\d+ \d+ (\w+) (\w+) \w+\0([^\0]+)\0", log)
        versions = (
            (blob, posixpath.basename(os.fsdecode(path)))
            for old, new, path in found
            for blob in (new, old)
            if blob.strip(b"0")  # zeros stand for a file that does not exist
        )
        return list(dict.fromkeys(versions))

    def _cat_file(self, option: str, blobs: Iterable[bytes]) -> bytes:
        return self._git("cat-file", option, stdin=b"".join(blob + b"\n" for blob in blobs))

    def _git(self, *args: str, stdin: bytes = b"") -> bytes:
        return ask_git(self._folder, *args, stdin=stdin, timeout_s=_TIMEOUT_S)
