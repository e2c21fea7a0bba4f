"""Build the site: write Zensical's pages and settings into a folder, and run it there."""

from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
from pathlib import Path

import yaml

from docs.website.navigation import read_navigation, unlisted_pages
from docs.website.pages import write_pages

_HERE = Path(__file__).resolve().parent
_DOCS = _HERE.parent


def build(folder: Path) -> int:
    """Build the site in ``folder/site``, and return the exit code."""
    settings = yaml.safe_load((_HERE / "zensical.yml").read_text("utf-8"))
    settings["nav"] = read_navigation(_DOCS)
    pages = folder / settings["docs_dir"]
    if pages.exists():
        shutil.rmtree(pages)

    # Zensical checks anchors, but not the navigation, or links to anything other than pages.
    problems = write_pages(_DOCS, pages) + [
        f"docs/{page} is not in the navigation. Add a row for it to docs/README.md."
        for page in unlisted_pages(_DOCS, settings["nav"])
    ]
    if problems:
        sys.stderr.writelines(f"{problem}\n" for problem in problems)
        return 1

    shutil.copy(_HERE / "site.css", pages)
    (folder / "zensical.yml").write_text(json.dumps(settings), "utf-8")  # JSON is valid YAML
    options = ["--strict", "--clean", "--config-file", "zensical.yml"]
    return subprocess.call([sys.executable, "-m", "zensical", "build", *options], cwd=folder)


if __name__ == "__main__":
    parser = argparse.ArgumentParser("python -m docs.website", description="Build FOLDER/site.")
    parser.add_argument("folder", nargs="?", type=Path, default=_DOCS.parent / "build")
    sys.exit(build(parser.parse_args().folder))
