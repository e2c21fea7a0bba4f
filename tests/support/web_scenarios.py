"""Generated behaviour of a web server, and the comparison of ``download`` with ``curl -L``."""

import asyncio
import gzip
import hashlib
import random
import subprocess
import threading
from contextlib import ExitStack, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import unquote_to_bytes

from preflight.errors import ModuleError

SEGMENTS = [
    *("film", "a b", "größe", "映画", "[1]", "{a,b}", "a+b", "100%25", "a%2Fb", "%C3%A4", "it's"),
    *("a;v=1", "a:b", "a@b", "$HOME", "`id`", 'q"q', "a|b^", "~x", "", ".", "..", "a..", "x.tar"),
]
QUERIES = ["", "", "?", "?a=1&b=2", "?a=b c", "?u=http://x//y/../z", "?ä=ö", "?a[]=%2B", "?a?b"]
LOGINS = ["anna:pw@", "anna@", "anna:@", ":pw@", "a%40b:p%3A%2Fw@", "anna:pä@", "anna:a:b!$@"]
COOKIES = ["1", "a=b==", '"a b"', "a,b", "ä", "%20", "", "a\\b"]
ATTRIBUTES = [
    *("", "; Path=/", "; Path=/", "; path=/; HttpOnly; SameSite=Lax", "; Path=/film"),
    *("; Path=/; Max-Age=0", "; Path=/; Max-Age=600", "; Path=/; Domain=example.invalid"),
    *("; Path=/; Expires=Thu, 01 Jan 1970 00:00:01 GMT",),
    "; Path=/; Expires=Fri, 01-Jan-2100 00:00:00 GMT",
]
RANGES = ["honour", "honour", "ignore", "capped", "misplaced", 400, 403, 416, 500, 501]


class Scenario:
    """A chain of redirects and a final answer, which are given whatever path is requested."""

    def __init__(self, seed, origins, *, ascii_cookies=False):
        rng = self._rng = random.Random(seed)
        self._origins = origins
        self._cookies = [value for value in COOKIES if value.isascii() or not ascii_cookies]
        self.url = self._absolute(
            rng.choice(["http://", "HTTP://"]) + rng.choice(LOGINS + [""] * 9)
        )
        self.headers = rng.choice([{}, {}, {}, {"Authorization": "Bearer t"}])
        self.redirects = [self._redirect() for _ in range(rng.choice([0, 1, 1, 2, 3]))]
        if not any(headers[0][1].startswith("?") for _, headers in self.redirects):
            self.url += rng.choice(["", "#top"])  # curl 7 would add such a query to the fragment
            for _, headers in self.redirects:
                headers[0] = (headers[0][0], headers[0][1] + rng.choice(["", "#top"]))
        self.status = rng.choice([200] * 12 + [203, 401, 404, 500])
        self.content = rng.randbytes(rng.choice([0, 1, 900, 900, 70_000]))
        self.encoding = rng.choice(["", "", "", "gzip", "GZIP", "x-gzip", "identity", "UTF-8"])
        self.is_gzip = "gzip" in self.encoding.lower()
        self.body = gzip.compress(self.content) if self.is_gzip else self.content
        self.decodes = self.is_gzip and rng.random() < 0.6
        self.name = "file.gz" if self.is_gzip and not self.decodes else "file"
        self.framing = rng.choice(["length", "length", "chunked", "close"])
        self.interim = rng.choice([""] * 8 + ["100 Continue", "103 Early Hints"])
        self.has_checksum = rng.random() < 0.6 or not self.content  # an empty file needs one
        self.is_cut = self.framing != "close" and len(self.body) > 100 and rng.random() < 0.5
        self.ranges = rng.choice(RANGES)
        self.start(cut=False)

    def __repr__(self):
        hidden = ("content", "body", "seen")
        return str({k: v for k, v in vars(self).items() if k not in hidden and k[0] != "_"})

    def start(self, *, cut):
        """Prepare for a new client."""
        self.seen, self._hop, self._cut = [], 0, cut

    def _path(self):
        rng = self._rng
        path = "/".join(rng.choices(SEGMENTS, k=rng.randint(1, 3)))
        return path + rng.choice(QUERIES)

    def _absolute(self, scheme):
        return f"{scheme}{self._rng.choice(self._origins)}/{self._path()}"

    def _redirect(self):
        rng = self._rng
        location = rng.choice(
            [
                self._absolute("http://"),
                self._absolute("//"),
                f"/top/{self._path()}",
                f"{rng.choice(['./', '../', '../../', 'below/'])}{self._path()}",
                "?page=2",
            ]
        )
        headers = [(rng.choice(["Location", "location"]), location)]
        for name in rng.sample("abc", rng.choice([0, 0, 1, 2])):
            cookie = f"{name}={rng.choice(self._cookies)}{rng.choice(ATTRIBUTES)}"
            headers.append(("Set-Cookie", cookie))
        if rng.random() < 0.1:  # unlike curl, browsers keep this apart from one without a domain
            headers.append(("Set-Cookie", "d=1; Path=/; Domain=127.0.0.1"))
        return rng.choice([300, 301, 302, 302, 303, 307, 308]), headers

    def answer(self, port, target, headers):
        """Record a request, and return the bytes of the response."""
        cookies = sorted(filter(None, headers.get("Cookie", "").split("; ")))
        target = unquote_to_bytes(
            target.replace("+", " ").replace("%2F", "%252F").encode("latin-1")
        )
        target = target.removesuffix(b"?")  # curl 7 drops it after a redirect
        self.seen.append((port, target, cookies, headers["Authorization"]))
        if self._hop < len(self.redirects):
            self._hop += 1
            return _message(*self.redirects[self._hop - 1], b"moved", "length")
        status, body = self.status, self.body
        fields = [("Content-Encoding", self.encoding)] if self.encoding else []
        if "Range" in headers and self.ranges != "ignore":
            if isinstance(self.ranges, int):
                self._hop *= self.ranges != 416  # only then may a client start from the top
                return _message(self.ranges, [], b"no ranges", "length")
            start = 0 if self.ranges == "misplaced" else int(headers["Range"][6:-1])
            end = min(len(body), start + len(body) // 3) if self.ranges == "capped" else len(body)
            fields.append(("Content-Range", f"bytes {start}-{end - 1}/{len(body)}"))
            status, body = 206, body[start:end]
        self._hop = 0
        message = _message(status, fields, body, self.framing)
        if self._cut:
            self._cut, message = False, message[: -len(body) // 2]
        return (f"HTTP/1.1 {self.interim}\r\n\r\n".encode() if self.interim else b"") + message


def _message(status, fields, body, framing):
    if framing == "length":
        fields = [*fields, ("Content-Length", len(body))]
    elif framing == "chunked":
        fields = [*fields, ("Transfer-Encoding", "chunked")]
        chunks = [body[start : start + 200] for start in range(0, len(body), 200)]
        body = b"".join(b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in [*chunks, b""])
    head = "".join(f"{name}: {value}\r\n" for name, value in fields)
    return f"HTTP/1.1 {status} X\r\nConnection: close\r\n{head}\r\n".encode() + body


@contextmanager
def scenario_servers():
    """Run two servers. Yield their addresses, and a list whose last scenario they play."""
    scenarios = []

    class Handler(BaseHTTPRequestHandler):
        def parse_request(self):
            """Keep the raw target, which the base class would split at non-ASCII spaces."""
            self.target = self.raw_requestline.split(b" ")[1].decode("latin-1")
            self.raw_requestline = b"GET / HTTP/1.1\r\n"
            return super().parse_request()

        def do_GET(self):
            answer = scenarios[-1].answer(self.server.server_port, self.target, self.headers)
            with suppress(ConnectionError):
                self.wfile.write(answer)

    with ExitStack() as stack:
        servers = [stack.enter_context(HTTPServer(("127.0.0.1", 0), Handler)) for _ in range(2)]
        for server in servers:
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            stack.callback(server.shutdown)
        yield [f"127.0.0.1:{server.server_port}" for server in servers], scenarios


def _curl(scenario):
    """Return the content that curl receives, or ``None`` if it fails."""
    command = ["curl", "-q", "--silent", "--fail", "--location", "--globoff", "--cookie", ""]
    command += ["--compressed"] * scenario.decodes
    for name, value in scenario.headers.items():
        command += ["--header", f"{name}: {value}"]
    command.append(scenario.url.replace(" ", "%20"))
    result = subprocess.run(command, capture_output=True, check=False, timeout=60)
    return None if result.returncode else result.stdout


async def disagreements(bench, seeds, vias, locate, **options):
    """Return how ``download`` differs from curl in its file, or in the requests that lead to it.

    ``locate`` maps a file name to ``dest``, and to the path where the test finds that file.
    """
    found = []
    with scenario_servers() as (origins, scenarios):
        for seed in seeds:
            scenarios[:] = [scenario := Scenario(seed, origins, **options)]
            # With a checksum, an interruption must make no difference.
            scenario.start(cut=scenario.is_cut and not scenario.has_checksum)
            expected, requests = await asyncio.to_thread(_curl, scenario), scenario.seen
            dest, file = locate(scenario.name)
            args = {"url": scenario.url, "dest": dest, "headers": scenario.headers}
            if scenario.has_checksum:
                args["checksum"] = hashlib.sha256(expected or b"").hexdigest()
            for via in vias:
                scenario.start(cut=scenario.is_cut)
                error = ""
                try:
                    await bench.apply("download", **args, via=via)
                except ModuleError as exc:
                    error = exc.message
                actual = file.read_bytes() if file.exists() else None
                file.unlink(missing_ok=True)
                seen, left = scenario.seen[: len(requests)], list(file.parent.glob(".*"))
                if scenario.redirects and any(target.startswith(b"//") for _, target, *_ in seen):
                    seen = requests  # against RFC 3986, curl 7 resolves from a single slash
                if (actual, seen, left, bool(error)) != (expected, requests, [], expected is None):
                    details = f"same file: {actual == expected}, left: {left}, error: {error}"
                    found.append(f"{seed} via {via}: {details}\n{seen}\n{requests}\n{scenario}")
    return found
