"""The expensive tests of ``../test_website.py``."""

import html
import re
import shutil
import subprocess
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from markdown_it import MarkdownIt

from tests.e2e.manual.test_website import docs as docs
from tests.e2e.manual.test_website import errors_of_build
from tests.e2e.manual.test_website import pytestmark as pytestmark
from tests.e2e.manual.test_website import website as website
from tests.support.pages import ROOT

RIGHT_PAGES = {
    "disk full": "guides/troubleshooting.html",
    "roll back": "guides/go-back.html",
    "write a plugin": "plugins/write-a-plugin.html",
}
# Chromium prints this page once it has loaded, and the server holds the image until /done.
SEARCHER = """<img src="/hold"><iframe src="index.html" width="1300" height="900"></iframe><script>
document.querySelector("iframe").onload = async () => {
  const page = frames[0].document;
  const pause = () => new Promise(resolve => setTimeout(resolve, 50));
  const dialog = () => [...page.body.children].find(child => child.shadowRoot)?.shadowRoot;
  while (!dialog()?.querySelector("input")) await pause();
  page.querySelector(".md-search__button").click();
  const input = dialog().querySelector("input");
  const hits = () => [...dialog().querySelectorAll("a[href*='.html']")];
  const type = async (text, isDone) => {
    do {
      input.focus();
      input.value = text;
      input.dispatchEvent(new Event("input"));
      await pause();
    } while (!isDone());
  };
  for (const query of QUERIES) {
    await type(query, () => hits().length > 0);
    document.body.append(`\\n${query}: ${hits().slice(0, 3).map(hit => hit.pathname)}\\n`);
    await type("", () => hits().length === 0);
  }
  const loaded = frames[0].performance.getEntriesByType("resource");
  const hosts = new Set(loaded.map(resource => new URL(resource.name).hostname));
  document.body.append(`\\nhosts: ${[...hosts]}\\n`);
  fetch("/done");
};
</script>"""


def test_each_form_of_link_is_checked(docs):
    (docs / "README.md").write_text('# [a](a.py)\n\n[b](b.py "title") [c]\n\n[c]: c.py\n')
    assert re.findall(r"broken link: (\w)", errors_of_build(docs)) == ["a", "b", "c"]


def test_broken_anchor_fails_the_build(docs):
    (docs / "README.md").write_text("# Manual\n\n[broken](README.md#absent)\n")
    assert "README.md#absent" in errors_of_build(docs)


def test_unlisted_page_fails_the_build(docs):
    (docs / "README.md").write_text("# Manual\n\n[Only linked](extra.md)\n")
    (docs / "extra.md").write_text("# Extra\n")
    assert "extra.md is not in the navigation" in errors_of_build(docs)


def outline(markup):
    """Return the list items, the table rows and the text of all code, in order."""
    parts = re.findall(r"<(li|tr)>|<code[^>]*>(.*?)</code>", markup, re.DOTALL)
    return [tag or html.unescape(re.sub("<.*?>", "", code)).split() for tag, code in parts]


def test_code_lists_and_tables_are_as_in_the_repository(website):
    parser = MarkdownIt("commonmark").enable("table")
    for page in (ROOT / "docs").rglob("*.md"):
        name = str(page.relative_to(ROOT / "docs").with_suffix(".html")).replace("README", "index")
        article = (website / name).read_text("utf-8").partition("<article")[2]
        assert outline(article) == outline(parser.render(page.read_text("utf-8"))), name


def test_no_page_loads_from_another_host(website):
    foreign = re.compile(r'<(?!a )\w+ [^>]*(?:src|href)="(?:https?:)?//|class="mermaid"')
    assert [p for p in website.rglob("*.html") if foreign.search(p.read_text("utf-8"))] == []
    assert [p for p in website.rglob("*.svg") if b'url("http' in p.read_bytes()] == []


@pytest.mark.skipif(not shutil.which("chromium"), reason="needs chromium")
def test_search_has_the_right_page_among_its_first_three(website, tmp_path):
    (website / "searcher.html").write_text(SEARCHER.replace("QUERIES", str(list(RIGHT_PAGES))))
    done = threading.Event()

    class Handler(SimpleHTTPRequestHandler):
        def do_GET(self):
            if self.path == "/done":
                done.set()
            elif self.path == "/hold":
                done.wait(60)
            else:
                super().do_GET()

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=website)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        command = [
            *("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--dump-dom"),
            *("--disable-background-networking", "--disable-component-update"),
            f"--user-data-dir={tmp_path}",
            f"http://127.0.0.1:{server.server_port}/searcher.html",
        ]
        try:
            document = subprocess.check_output(command, text=True, timeout=90)
        finally:
            server.shutdown()
    assert "\nhosts: 127.0.0.1\n" in document
    found = dict(re.findall(r"^([a-z ]+): (/.*)$", document, re.MULTILINE))
    for query, page in RIGHT_PAGES.items():
        assert page in found[query], found
        assert "upgrad" not in found[query], found
