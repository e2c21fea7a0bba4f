"""Show one list of events as the text report, as Markdown and as the console's review."""

import io

from preflight.events import (
    Counts,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
    TargetStarted,
)
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.command.shared.report.text import report_lines
from preflight_tui.views.results.model import Results
from preflight_tui.views.review import review_text
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of


def address_of(number):
    return f"192.0.2.{number + 1}"


def whole_run(machines, events, *, mode="check", statuses=None):
    """Surround events with those that start and end a run and its machines."""
    return [
        RunStarted(mode=mode, playbook="p", path="p.yml", targets=list(machines), version=""),
        *(
            TargetStarted(target=name, transport="ssh", address=f"admin@{address_of(number)}:22")
            for number, name in enumerate(machines)
        ),
        *events,
        *(
            TargetFinished(target=name, status=(statuses or {}).get(name, "ok"), counts=Counts())
            for name in machines
        ),
        RunFinished(status="ok", tasks=Counts(), targets=TargetCounts(), exit_code=0),
    ]


def as_text(run, invocation=None, width=80):
    results = Results()
    for event in run:
        results.fold(event)
    return "\n".join(map(text_of, report_lines(results, run[-1], invocation, width=width)))


def written_by(make_sink, run):
    out = io.StringIO()
    sink = make_sink(out)
    for event in run:
        sink(event)
    return out.getvalue()


def as_markdown(run):
    """Return the Markdown without its escapes."""
    return written_by(markdown_sink, run).replace("\\", "")


def store_of(run):
    store = Store(EngineClock())
    for event in run:
        store.update(event)
    return store


def as_review(run):
    """Return what the review shows when it opens: its list, the failed checks and one diff."""
    store = store_of(run)
    entries = review_text.entries(store.comparer)
    lines = [*review_text.lines(store.differences, entries, 120)]
    lines += review_text.failed_check_lines(store.outcomes.shortfalls(), 120)
    lines += review_text.detail(entries[0], store.comparer) if entries else []
    return "\n".join(map(text_of, lines))


FORMS = (as_text, as_markdown, as_review)
