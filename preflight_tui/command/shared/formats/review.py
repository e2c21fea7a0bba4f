"""Write the result of a check as Markdown, or as a review file for ``apply --reviewed``."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, TextIO

from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.events import Event, RunFinished
from preflight.events.bus import Sink
from preflight.request import (
    Request,
    read_reviewed,
    reviewed_request,
    write_reviewed,
)
from preflight.validation.secrets import passwords_in_review
from preflight_tui.command.shared.report.rollout_markdown import rollout_markdown
from preflight_tui.command.shared.report.text import totals_text
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.results.model import Results
from preflight_tui.views.review.markdown import escape, markdown

if TYPE_CHECKING:
    from preflight.engine.lifecycle import Engine


def markdown_sink(out: TextIO, *, in_full: bool = False) -> Sink:
    """Return a sink that prints the pending changes as Markdown when the check ends."""
    results = Results(in_full=in_full)

    def on_event(event: Event) -> None:
        results.compare_output(event)
        results.fold(event)
        if isinstance(event, RunFinished):
            title, totals = results.run.playbook, totals_text(results, event)
            if uploads := results.uploads.describe(is_check=results.is_check):
                totals += f"\n\n{uploads}"
            totals += rollout_markdown(results, event)
            out.write(
                markdown(
                    title,
                    results.differences,
                    list(results.warnings),
                    totals=totals,
                    shortfalls=results.shortfalls(),
                    left_out=results.problems.left_out_groups(),
                    errors=results.loose_errors.lines(),
                    answers=results.answers() if results.is_command else None,
                    in_full=in_full,
                )
            )
            if event.error:
                out.write(f"\n**Error:** {escape(event.error)}\n")
            out.flush()

    return on_event


class ReviewWriter:
    """The writer behind ``check --save``, which approves every change that the check finds."""

    def __init__(self, path: Path) -> None:
        """Validate the destination now, so that a long check is not wasted."""
        if path.is_dir() or not os.access(path.parent, os.W_OK):
            problem = "is a folder" if path.is_dir() else f"cannot write to {path.parent}"
            raise ConfigError(f"--save {path}: {problem}: specify a file in an existing folder")
        if path.is_file() and path.stat().st_size and not _is_review_file(path):
            raise ConfigError(
                f"--save {path}: exists and is not a review file: choose another name"
            )
        self._name = path
        self._path = path.absolute()
        self._differences = Differences()
        self.error = ""  # why the review could not be written
        self._encrypted_key = ""

    def follow(self, engine: Engine, request: Request) -> None:
        """Record a check that is about to run, and warn of passwords that the file will hold."""
        engine.add_sink(self._differences.update)
        engine.call_at_end(lambda: self._write(request, engine))
        self._encrypted_key = engine.encrypted_review_key()
        for warning in passwords_in_review(engine.stored_request.overrides):
            engine.warn_at_start(warning)

    def _write(self, request: Request, engine: Engine) -> None:
        request = replace(request, overrides=engine.stored_request.overrides, withheld=())
        self._differences.select(self._differences.groups(), on=True)
        review = replace(self._differences.review(engine.run_id), encrypted_key=self._encrypted_key)
        try:
            write_reviewed(reviewed_request(request, review), self._path)
        except OSError as exc:
            self.error = f"--save {self._name}: {exc.strerror or exc}: nothing was saved"
            if os.path.isfile(self._path):
                self.error += ", and the file is not this review"
            raise ConfigError(self.error) from exc


def _is_review_file(path: Path) -> bool:
    with suppress(ConfigError):
        return bool(read_reviewed(path))
    return False
