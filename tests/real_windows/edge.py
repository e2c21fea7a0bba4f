"""Start Edge as the standard account, on pages that report what it does."""

import io
import threading
import wave
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.real_windows.launcher import require_desktop, running_launcher
from tests.real_windows.trial import KIOSK

PAGE = b"""<!doctype html><title>preflight</title><h1>preflight tries Edge</h1><script>
new Audio("/sound").play().then(() => "playing", error => error.name)
    .then(result => fetch("/result/" + result))
</script>"""
COOKIE_PAGE = b"""<!doctype html><title>preflight</title><h1>preflight leaves Edge idle</h1><script>
fetch("/result/" + (document.cookie ? "known" : "new"))
document.cookie = "visitor=1; max-age=3600"
</script>"""


def edge_plays_sound_as_standard_account(trial):
    require_desktop(trial)
    with serving_page() as (url, results):
        trial.apply("edge", "actions.yml", "--tags", "browser", "-e", f"page={url}")
        with running_launcher(trial, "Browser"):
            trial.wait_until(lambda: results, "Edge has not shown the page")
            trial.expect(trial.desktop.processes(KIOSK, "--kiosk"), f"{KIOSK} runs no kiosk")
            trial.preflight("edge-health", "health", "edge.yml")
            trial.expect(set(results) == {"playing"}, f"the sound did not start: {results}")


def idle_edge_starts_afresh_without_a_crash(trial):
    require_desktop(trial)
    with serving_page(COOKIE_PAGE) as (url, visits):
        options = "actions.yml", "--tags", "browser", "-e", f"page={url}"
        trial.apply("edge-idle", *options, "-e", "idle=1")
        try:
            with running_launcher(trial, "Browser"):
                trial.wait_until(lambda: visits, "Edge has not shown the page")
                trial.desktop.press_shift()
                trial.wait_until(lambda: len(visits) > 1, "the start page has not returned")
                trial.expect(set(visits) == {"new"}, "the visitor's cookie has stayed")
                status = trial.app_status("Browser")
                trial.expect(status.get("crashes") == 0, f"expected no crash: {status}")
                trial.preflight("edge-idle-health", "health", "edge.yml")
        finally:
            trial.apply("edge-idle-off", *options)  # later steps need an Edge that stays


@contextmanager
def serving_page(page=PAGE):
    """Yield the page's URL, and the list that receives its results."""
    results, files = [], {"/": ("text/html", page), "/sound": ("audio/wav", _silence())}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            if self.path.startswith("/result/"):
                results.append(self.path.removeprefix("/result/"))
            kind, body = files.get(self.path, ("text/plain", b""))
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/", results
        finally:
            server.shutdown()


def _silence():
    """A browser blocks any sound that is not muted, even this one."""
    file = io.BytesIO()
    with wave.open(file, "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(16_000))
    return file.getvalue()
