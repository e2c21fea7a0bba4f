"""The manual as a site: built by MkDocs, and searched in real Chromium."""

import html
import re
import shutil
import subprocess
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from markdown_it import MarkdownIt

from tests.support.pages import ROOT

pytestmark = pytest.mark.xdist_group("website")  # build it once

RIGHT_PAGES = {
    "disk full": "guides/troubleshooting.html",
    "roll back": "guides/go-back.html",
    "write a plugin": "plugins/write-a-plugin.html",
}
# Chromium prints this page once it has loaded, and the server holds the image until /done.
SEARCHER = """<img src="/hold"><iframe src="index.html" width="1300" height="900"></iframe><script>
document.querySelector("iframe").onload = async () => {
  const page = frames[0].document, input = page.querySelector(".md-search__input");
  const hits = () => [...page.querySelectorAll(".md-search-result__item > a:first-child")];
  const type = async (text, isDone) => {
    do {
      input.focus();
      input.value = text;
      input.dispatchEvent(new Event("input"));
      input.dispatchEvent(new Event("keyup"));
      await new Promise(resolve => setTimeout(resolve, 50));
    } while (!isDone());
  };
  for (const query of QUERIES) {
    await type(query, () => hits().length >= 3);
    document.body.append(`\\n${query}: ${hits().slice(0, 3).map(hit => hit.pathname)}\\n`);
    await type("", () => hits().length === 0);
  }
  fetch("/done");
};
</script>"""


def build(project, output):
    command = [sys.executable, "-m", "mkdocs", "build", "--site-dir", output]
    return subprocess.run(command, cwd=project, capture_output=True, text=True)


@pytest.fixture(scope="module")
def website(tmp_path_factory):
    folder = tmp_path_factory.mktemp("website")
    result = build(ROOT, folder)
    assert result.returncode == 0, result.stderr
    return folder


@pytest.mark.parametrize("link", ["../absent.py", "README.md#absent"])
def test_broken_link_fails_the_build(tmp_path, link):
    shutil.copy(ROOT / "mkdocs.yml", tmp_path)
    shutil.copytree(ROOT / "docs/website", tmp_path / "docs/website")
    (tmp_path / "docs/README.md").write_text(f"# Manual\n\n[broken]({link})\n")
    result = build(tmp_path, tmp_path / "out")
    assert result.returncode == 1
    assert link in result.stderr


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
    found = dict(re.findall(r"^([a-z ]+): (/.*)$", document, re.MULTILINE))
    for query, page in RIGHT_PAGES.items():
        assert page in found[query], found
        assert "upgrad" not in found[query], found
