"""MkDocs hooks that make a site of ``docs/``, whose pages are written for the repository.

The navigation comes from ``docs/README.md``. A linked source file or folder gets a page of its own
and a linked picture is copied, so the site needs no address of a repository.
"""

from __future__ import annotations

import posixpath
import re
from functools import partial
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

from docs.website.dialect import translate

_PICTURES = (".svg", ".png", ".jpg", ".gif", ".webp")
_WEB_FONT = re.compile(rb',\s*url\("https://[^"]+"\) format\("\w+"\)')
_LISTED = (".md", ".py", ".sh", ".ps1", ".cs", ".js", ".yml")
_SEARCH_WEIGHTS = {"start/upgrading.md": 0.01, "start/older-upgrades.md": 0.01, "internals/": 0.3}

Navigation = list["str | dict[str, str | Navigation]"]


def on_config(config: MkDocsConfig) -> None:
    """Make a tab of each heading in the table of contents, and an entry of each row."""
    docs = Path(config.docs_dir)
    tabs: Navigation = [{"Contents": "README.md"}]
    for part in (docs / "README.md").read_text("utf-8").split("\n## ")[1:]:
        entries: Navigation = []
        for title, path in re.findall(r"^\| \[([^]]+)\]\(([^)#]+)\)", part, re.MULTILINE):
            folder = docs / path.removesuffix(".md")
            subpages = [page.relative_to(docs).as_posix() for page in sorted(folder.glob("*.md"))]
            overview = [path] if path.endswith(".md") else []
            entries.append({title: [*overview, *subpages] if subpages else path})
        tabs.append({part.partition("\n")[0]: entries})
    config["nav"] = tabs


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Translate each page, and add what it links to."""
    docs = Path(config.docs_dir).resolve()
    pending = [(page, (docs / page.src_uri).parent) for page in files.documentation_pages()]

    def relink(page: File, folder: Path, link: str) -> str:
        target = (folder / link).resolve()
        if not target.exists() or not target.is_relative_to(docs.parent):
            return link  # MkDocs reports it
        uri = _uri(target, docs)
        if uri not in files.src_uris:
            content = _picture(target) if target.suffix in _PICTURES else _as_page(target)
            file = File.generated(config, uri, content=content, inclusion=InclusionLevel.NOT_IN_NAV)
            files.append(file)
            if file.is_documentation_page():
                pending.append((file, target if target.is_dir() else target.parent))
        return posixpath.relpath(uri, posixpath.dirname(page.src_uri) or ".")

    while pending:
        page, folder = pending.pop()
        page.content_string = translate(page.content_string, partial(relink, page, folder))


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> None:
    """Make the search prefer today's pages for users."""
    if page.file.src_uri.startswith("source/"):
        page.meta["search"] = {"exclude": True}
    for prefix, weight in _SEARCH_WEIGHTS.items():
        if page.file.src_uri.startswith(prefix):
            page.meta["search"] = {"boost": weight}


def _uri(target: Path, docs: Path) -> str:
    """Return the place on the site of a file or folder of the repository."""
    is_shown_as_is = target.suffix in (".md", *_PICTURES)
    if is_shown_as_is and target.is_relative_to(docs):
        return target.relative_to(docs).as_posix()
    uri = f"source/{target.relative_to(docs.parent).as_posix()}"
    return uri if is_shown_as_is else f"{uri}.md"


def _picture(target: Path) -> bytes:
    """Return a picture without the web fonts that Rich names in its SVG files."""
    content = target.read_bytes()
    return _WEB_FONT.sub(b"", content) if target.suffix == ".svg" else content


def _as_page(target: Path) -> str:
    """Return the Markdown that shows a file, or lists a folder's pages and source files."""
    if target.is_dir():
        paths = sorted(path for path in target.rglob("*") if path.suffix in _LISTED)
        names = [path.relative_to(target).as_posix() for path in paths]
        return f"# `{target.name}/`\n\n" + "\n".join(f"- [`{name}`]({name})" for name in names)
    text = target.read_text("utf-8")
    if target.suffix == ".md":
        return text
    fence = "```" + max(re.findall("`+", text), key=len, default="")
    return f"# `{target.name}`\n\n{fence}text\n{text}\n{fence}"
