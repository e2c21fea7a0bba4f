"""The plugin of docs/plugins/cms-plugin.md, and a server that is its CMS and its package index."""

from __future__ import annotations

import json
import os
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from importlib.metadata import distribution
from pathlib import Path
from threading import Thread

from tests.support.pages import files
from tests.support.wheels import build_wheel

PAGE = "docs/plugins/cms-plugin.md"
TOKEN = "token-of-the-cms"
VERSION = 42
MAINTENANCE = ("", b"")  # stands for the status 503


@dataclass(frozen=True)
class Cms:
    """``requests`` has the path of each request that carried the token.

    ``answers`` replaces the answer for a path with a content type and a body, or None for silence.
    """

    url: str
    requests: list[str]
    answers: dict[str, tuple[str, bytes] | None]

    @property
    def uv_settings(self) -> dict[str, str]:
        return {"UV_DEFAULT_INDEX": f"{self.url}/simple", "UV_PYTHON_DOWNLOADS": "never"}


def install_plugin(project: Path) -> None:
    path = project / "plugins/preflight-plugin-cms"
    path.parent.mkdir()
    path.write_text(dict(files(PAGE))[path.name], encoding="utf-8")
    path.chmod(0o755)


def publish(folder: Path, films: int, megabytes: int) -> Path:
    """Write a playlist of incompressible films, each of that size, and return their folder."""
    content, names = folder / str(VERSION), [f"film #{number}.mp4" for number in range(films)]
    content.mkdir(parents=True)
    for name in names:
        with (content / name).open("wb") as file:
            file.writelines(os.urandom(1_000_000) for _ in range(megabytes))
            file.seek(0)
            file.write(b"\0\0\0\x18ftyp")  # as an MP4 begins
    for place in (folder, content):
        (place / "playlist.json").write_text(json.dumps({"version": VERSION, "films": names}))
    return content


@contextmanager
def serve_cms(folder: Path, on_import: str = "") -> Generator[Cms]:
    """Serve ``folder``, and the installed urllib3 as a wheel that also runs ``on_import``."""
    package = distribution("urllib3")
    modules = {
        str(path): path.read_text("utf-8") for path in package.files or () if path.suffix == ".py"
    }
    modules["urllib3/__init__.py"] += on_import
    build_wheel(folder / "simple/urllib3", "urllib3", modules, version=package.version)
    requests: list[str] = []
    answers: dict[str, tuple[str, bytes] | None] = {}

    class Handler(SimpleHTTPRequestHandler):
        def do_GET(self) -> None:
            if self.headers["Authorization"] == f"Bearer {TOKEN}":
                requests.append(self.path)
            elif not self.path.startswith("/simple/"):
                return self.send_error(401)
            if self.path not in answers:
                return super().do_GET()
            if (answer := answers[self.path]) == MAINTENANCE:
                self.send_response(503)
                self.send_header("Retry-After", "3600")
                self.end_headers()
            elif answer:
                self.send_response(200)
                self.send_header("Content-Type", answer[0])
                self.end_headers()
                self.wfile.write(answer[1])
            else:
                self.rfile.read()  # until the client gives up
            return None

        def log_message(self, format: str, *args: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=str(folder))) as server:
        Thread(target=server.serve_forever, args=[0.05]).start()
        try:
            yield Cms(f"http://127.0.0.1:{server.server_port}", requests, answers)
        finally:
            server.shutdown()
