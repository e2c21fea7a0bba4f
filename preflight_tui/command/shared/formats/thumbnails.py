"""Shrink screenshots so that a page can hold those of a whole fleet."""

from __future__ import annotations

import base64
import io
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from importlib.util import find_spec
from pathlib import Path

_TOTAL_BYTES = 3_000_000  # 4 MB in Base64, which leaves 1 MB of a page for its text
_WIDTHS = (480, 360, 270, 200, 140, 90)
_THREADS = 4  # each holds a decoded screen


def thumbnails(files: Mapping[str, Path]) -> dict[str, str]:
    """Return a ``data:`` address for each picture that can be read."""
    if not files or find_spec("PIL") is None:  # a bundle may lack Pillow
        return {}
    max_bytes = _TOTAL_BYTES // len(files)
    with ThreadPoolExecutor(_THREADS) as pool:
        jpegs = pool.map(partial(_shrink, max_bytes=max_bytes), files.values())
        return {
            name: "data:image/jpeg;base64," + base64.b64encode(jpeg).decode()
            for name, jpeg in zip(files, jpegs, strict=True)
            if jpeg
        }


def _shrink(file: Path, max_bytes: int) -> bytes | None:
    """Return the largest JPEG that fits."""
    from PIL import Image

    try:
        with Image.open(file) as original:
            image = original.convert("RGB")
    except (OSError, SyntaxError, ValueError):  # Pillow raises each of them for a damaged PNG
        return None
    for width in _WIDTHS:
        image.thumbnail((width, width * 9 // 16))
        jpeg = io.BytesIO()
        image.save(jpeg, "JPEG", quality=70, optimize=True)
        if jpeg.tell() <= max_bytes:
            return jpeg.getvalue()
    return None
