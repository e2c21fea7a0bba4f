"""Decode the untrusted image data that a target sends."""

from __future__ import annotations

import io
import struct
import zlib

from PIL import Image
from PIL.JpegImagePlugin import JpegImageFile
from PIL.PngImagePlugin import PngImageFile

from preflight.errors import TargetError

MAX_PIXELS = 40_000_000  # enough for 8K, or four 4K monitors
_THUMBNAIL_SIZE = (80, 80)

# XWDFileHeader from X11/XWDFile.h: size, version, width, height, byte order, bits per pixel, bytes
# per line, red mask and number of colours. The other fields are skipped.
_XWD_HEADER = struct.Struct(">2I 8x 2I 4x I 12x 2I 4x I 16x I 20x")
_XWD_VERSION = 7
_XWD_COLOUR_BYTES = 12
_XWD_MODES = {  # (bits per pixel, big-endian, red mask) to Pillow's raw mode
    (32, 0, 0xFF0000): "BGRX",
    (32, 1, 0xFF0000): "XRGB",
    (24, 0, 0xFF0000): "BGR",
    (24, 1, 0xFF0000): "RGB",
    (16, 0, 0xF800): "BGR;16",
}


def decode_image(data: bytes) -> Image.Image:
    """Return the RGB pixels of a PNG, JPEG or gzipped XWD file. Raises :class:`TargetError`."""
    try:
        if data.startswith(b"\x1f\x8b"):
            gunzip = zlib.decompressobj(wbits=31)
            return _decode_xwd(gunzip.decompress(data, 4 * MAX_PIXELS + 65536))
        reader = JpegImageFile if data.startswith(b"\xff\xd8") else PngImageFile
        image = reader(io.BytesIO(data))
        _check_size(*image.size)
        if image.info.get("progressive"):  # its scans are unlimited, and each takes time to decode
            raise ValueError("a progressive JPEG")
        image.info.clear()  # keep none of the target's metadata
        return image.convert("RGB")
    except TargetError:
        raise
    except Exception as exc:  # what Pillow raises for damaged data differs between its releases
        raise TargetError(f"the target sent an invalid image: {exc}") from exc


def thumbnail(image: Image.Image) -> bytes:
    """Return a PNG of a few kilobytes, which is too small to read text in."""
    small, png = image.copy(), io.BytesIO()
    small.thumbnail(_THUMBNAIL_SIZE)
    small.quantize(64).save(png, "PNG")
    return png.getvalue()


def _decode_xwd(data: bytes) -> Image.Image:
    size, version, width, height, order, bits, stride, red, colours = _XWD_HEADER.unpack_from(data)
    if version != _XWD_VERSION:
        raise ValueError("not an XWD file")
    _check_size(width, height)
    mode = _XWD_MODES.get((bits, order, red))
    if mode is None:
        raise TargetError("the X11 pixel format is not supported: use a colour depth of 16 or 24")
    pixels = data[size + colours * _XWD_COLOUR_BYTES :]
    return Image.frombytes("RGB", (width, height), pixels, "raw", mode, stride)


def _check_size(width: int, height: int) -> None:
    if not 0 < width * height <= MAX_PIXELS:
        raise TargetError(f"invalid screen size {width}x{height}: limit is {MAX_PIXELS:,} pixels")
