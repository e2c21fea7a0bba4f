"""Folders as dictionaries from relative names to content; ``None`` is a directory."""

import os


def write_tree(root, entries):
    for name, content in entries.items():
        path = root / name
        (path if content is None else path.parent).mkdir(parents=True, exist_ok=True)
        if content is not None:
            path.write_bytes(content)
    return root


def read_tree(root):
    return {
        path.relative_to(root).as_posix(): None if path.is_dir() else path.read_bytes()
        for path in root.rglob("*")
    }


def describe_tree(root, mode_mask=0):
    """Map each name to a link's destination, or to the content and the bits in ``mode_mask``."""
    return {
        path.relative_to(root).as_posix(): os.readlink(path)
        if path.is_symlink()
        else (None if path.is_dir() else path.read_bytes(), oct(path.stat().st_mode & mode_mask))
        for path in root.rglob("*")
    }


def random_tree(random, names, count):
    """Return up to ``count`` entries with these names, in the form that ``write_tree`` takes."""
    entries = {}
    for _ in range(count):
        folder = random.choice(["", *(f"{name}/" for name in entries if entries[name] is None)])
        content = (
            None if random.random() < 0.45 else random.randbytes(random.choice([0, 1, 1, 600]))
        )
        entries.setdefault(folder + random.choice(names), content)
    return entries


def wide_tree(random, names, top):
    """Return twenty random trees side by side in ``top``, and one that is thirty folders deep."""
    folders = [*(f"{top}/{number}" for number in range(20)), f"{top}/{'deep/' * 28}deep"]
    return {
        f"{folder}/{name}": content
        for folder in folders
        for name, content in ({"index": b"1"} | random_tree(random, names, 4)).items()
    }
