"""The files and snippets of docs/guides/desktop.md, put together as that page says."""

from pathlib import Path

from tests.support.pages import blocks, files

PAGE = "docs/guides/desktop.md"
FILES = dict(files(PAGE))
NIGHT_ACTION = "actions/museum/night/action.yml"
NIGHT_SCRIPT = "actions/museum/night/screen-hours.sh"


def snippet(words: str, language: str = "yaml") -> str:
    """Return the only block that has these words."""
    (text,) = (text for text in blocks(PAGE, language) if words in text)
    return text


def write_night(folder: Path) -> None:
    (folder / NIGHT_ACTION).parent.mkdir(parents=True)
    for name in (NIGHT_ACTION, NIGHT_SCRIPT):
        (folder / name).write_text(FILES[name], "utf-8")


def move_to_desktops(museum: Path) -> None:
    """Give a copy of the example the page's playbooks, each with the timer for the night."""
    write_night(museum)
    for group in ("browsers", "players", "exhibits"):
        lines = FILES[f"{group}.yml"].splitlines(keepends=True)
        lines = [line for line in lines if "Update at night" not in line]
        lines.insert(lines.index("  - name: Restart the machine\n"), snippet("uses: museum/night"))
        lines.insert(lines.index("health:\n") + 1, snippet("args: [wake]"))
        (museum / f"{group}.yml").write_text(f"targets: {group}\n{''.join(lines)}", "utf-8")
    start = museum / "builds/crystal/start.sh"
    start.write_text(start.read_text().replace("\nexec ", f"\n{snippet('wmctrl', 'bash')}exec "))
