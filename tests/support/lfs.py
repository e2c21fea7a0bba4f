"""Git LFS pointers, without Git."""

import hashlib


def pointer_to(data):
    lines = "version https://git-lfs.github.com/spec/v1", "oid sha256:{}", "size {}", ""
    return "\n".join(lines).format(hashlib.sha256(data).hexdigest(), len(data)).encode()
