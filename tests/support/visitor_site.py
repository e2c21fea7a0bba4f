"""A site with each door that a visitor might try. It runs in the guest of ``kiosk_vm.py``.

Its pages add what happens in them to /run/site.log. The start page is green, the others blue.
The door "mailto" is yellow after a return from it, so that a test can see when that is painted.
"""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DOORS = {
    "field": "<form action=/sent><input name=email></form>",
    "login": "<form action=/login method=post><input type=password name=p></form>",
    "upload": "<input type=file>",
    "download": "<a href=/file.zip>download</a>",
    "pdf": "<a href=/guide.pdf>pdf</a>",
    "print": "<a onclick=print()>print</a>",
    "mailto": "<a id=mail href=mailto:a@museum.test onclick='sessionStorage.mailed=1'>mailto</a>",
    "other": "<a href=http://other.test/other>other</a>",
    "shop": "<a href=http://shop.test/shop>shop</a>",
    "tab": "<a href=/tab target=_blank>tab</a>",
    "other-tab": "<a href=http://other.test/other target=_blank>other tab</a>",
    "popup": "<a onclick=\"window.open('/popup', '', 'width=500,height=400')\">popup</a>",
    "cling": '<a onclick="onbeforeunload = () => true">cling</a>',
    "fullscreen": "<a onclick=document.documentElement.requestFullscreen()>full screen</a>",
    "close": "<a onclick=window.close()>close</a>",
    "location": '<a onclick="navigator.geolocation.getCurrentPosition(say)">location</a>',
}
PAGE = """<!doctype html><style>
html { background: %s }
body { margin: 40px; display: grid; grid: auto-flow 80px / repeat(4, 160px) }
a, input { display: block; width: 140px; height: 60px; background: white } </style>%s<script>
const say = (text) => fetch("/say", {method: "POST", body: text, keepalive: true});
onpageshow = () => {
  if (sessionStorage.mailed) mail.style.background = "yellow";
  say(`shown ${location.pathname} [${document.cookie}] [${localStorage.name ?? ""}]`);
};
onpointerdown = (event) => say(`touch ${event.clientX | 0} ${event.clientY | 0}`);
onkeypress = ({key}) => { if (key == "z") say(`size ${innerWidth} ${visualViewport.scale}`) };
onclick = () => { say("click") };
oninput = (event) => say(`typed ${localStorage.name = event.target.value}`);
</script>"""
PDF = """%PDF-1.1
1 0 obj <</Type /Catalog /Pages 2 0 R>> endobj
2 0 obj <</Type /Pages /Kids [3 0 R] /Count 1>> endobj
3 0 obj <</Type /Page /Parent 2 0 R /MediaBox [0 0 300 300]>> endobj
trailer <</Root 1 0 R>>
"""


def place_of(door):
    row, column = divmod(list(DOORS).index(door), 4)
    return 80 + 160 * column, 55 + 80 * row


def log(line):
    with open("/run/site.log", "a") as file:
        print(line, file=file)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/guide.pdf":
            self.answer(PDF, "application/pdf")
        elif self.path == "/file.zip":
            self.answer("PK", "application/zip")
        else:
            self.answer(PAGE % ("green" if self.path == "/" else "blue", "".join(DOORS.values())))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path == "/say":
            log(body)
        self.answer(PAGE % ("blue", "".join(DOORS.values())))

    def answer(self, body, kind="text/html"):
        self.send_response(200)
        self.send_header("Content-Type", kind)
        if self.path == "/login":
            self.send_header("Set-Cookie", "user=ann; Max-Age=86400")
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", 80), Handler).serve_forever()
