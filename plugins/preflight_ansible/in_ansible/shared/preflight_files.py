"""Report the files on the controller that Ansible reads, so that the status notices their edits."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

from ansible.parsing.dataloader import DataLoader
from jinja2 import FileSystemLoader
from preflight_link import ask


def report_reads() -> None:
    """Wrap the methods through which actions, lookups, includes and templates get at a file."""
    for name in ("_get_file_contents", "get_real_file"):
        setattr(DataLoader, name, _reporting_argument(getattr(DataLoader, name)))
    find, get_source = DataLoader.path_dwim_relative_stack, FileSystemLoader.get_source

    def find_and_report(*args: Any, **options: Any) -> Any:
        path = find(*args, **options)  # which may be a folder, as for copy or fileglob
        _report(path)
        return path

    def get_and_report(*args: Any, **options: Any) -> Any:
        source = get_source(*args, **options)  # of a template that another one includes
        _report(source[1])
        return source

    DataLoader.path_dwim_relative_stack = find_and_report
    FileSystemLoader.get_source = get_and_report


def _reporting_argument(read: Callable[..., Any]) -> Callable[..., Any]:
    def report_and_read(loader: Any, *args: Any, **options: Any) -> Any:
        path = args[0] if args else options.get("file_name") or options.get("file_path")
        if path and isinstance(path, (str, bytes)):
            _report(loader.path_dwim(os.fsdecode(path)))
        return read(loader, *args, **options)

    return report_and_read


def _report(path: str | bytes | None) -> None:
    if path:
        ask("file_read", path=os.path.abspath(os.fsdecode(path)))
