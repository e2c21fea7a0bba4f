"""Make the site's pages from those in ``docs/``, which are written for the repository.

A linked source file or folder gets a page of its own and a linked picture is copied, so the site
needs no address of a repository.
"""

from __future__ import annotations

import posixpath
import re
from functools import partial
from pathlib import Path

from docs.website.dialect import translate

_PICTURES = (".svg", ".png", ".jpg", ".gif", ".webp")
_WEB_FONT = re.compile(rb',\s*url\("https://[^"]+"\) format\("\w+"\)')
_LISTED = (".md", ".py", ".sh", ".ps1", ".cs", ".js", ".yml")
# Zensical cannot rank a page lower, and these would push today's pages down in the results.
_NOT_SEARCHED = ("source/", "start/upgrading.md")


def write_pages(docs: Path, output: Path) -> list[str]:
    """Write each page and all that it links to. Return a message for each broken link."""
    root = docs.parent
    pending = sorted(docs.rglob("*.md"))
    seen = set(pending)
    problems: list[str] = []

    def relink(page: Path, link: str) -> str:
        target = ((page if page.is_dir() else page.parent) / link).resolve()
        if link.startswith("/") or not target.exists() or not target.is_relative_to(root):
            problems.append(
                f"{page.relative_to(root)} has a broken link: {link}. "
                "Give the relative path of a file or folder in the repository."
            )
            return link
        if target not in seen:
            seen.add(target)
            pending.append(target)
        return posixpath.relpath(_uri(target, docs), posixpath.dirname(_uri(page, docs)) or ".")

    while pending:
        source = pending.pop()
        uri = _uri(source, docs)
        copy = output / uri
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in _PICTURES:
            copy.write_bytes(_picture(source))
        else:
            header = "---\nsearch: {exclude: true}\n---\n" if uri.startswith(_NOT_SEARCHED) else ""
            copy.write_text(header + translate(_as_page(source), partial(relink, source)), "utf-8")
    return problems


def _uri(target: Path, docs: Path) -> str:
    """Return the place on the site of a file or folder of the repository."""
    is_shown_as_is = target.suffix in (".md", *_PICTURES)
    if is_shown_as_is and target.is_relative_to(docs):
        return target.relative_to(docs).as_posix()
    uri = f"source/{target.relative_to(docs.parent).as_posix()}"
    uri = uri.replace("/.", "/dot-")  # Zensical skips hidden files and folders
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
