"""The messages that destinations receive, as JSON and as text.

What a target printed is cut to one line. In ``text`` and with Apprise, it cannot form a mention or
markup. A long text is shortened to 3,500 characters, or to the limit of the Apprise service. A
message's ``id`` stands for its entries, and changes only if they do.
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Sequence
from typing import Literal

import msgspec

from preflight.events.masking import truncate
from preflight.grouping.causes import common_text, group_by_cause
from preflight.grouping.own_names import OwnNames
from preflight.project.watch import Kind
from preflight.system.listing import first_few
from preflight.text import escape_controls
from preflight.watch.observation import KINDS

MAX_TEXT_CHARS = 3500  # Mattermost's smaller limit is 4000, and Slack cuts there
_MAX_LINES = 20
_MAX_NAMES = 20
_EVENT_ORDER = ("alert", "reminder", "recovery", "unwatched", "test")
# What makes a mention, a link, a tag or the end of a code span in a chat service.
_INERT = str.maketrans("<>@`[]", "‹›＠'()")


class Notice(msgspec.Struct, frozen=True):
    """One entry of a message. All entries about one alert have the same ``alert_id``.

    A ``recovery`` closes an alert. So does ``unwatched``, but its check was not seen to pass.
    """

    event: Literal["alert", "reminder", "recovery", "unwatched", "test"]
    target: str
    problem: Kind
    detail: str
    since: str
    at: str
    alert_id: str = ""

    @property
    def is_closing(self) -> bool:
        return self.event in ("recovery", "unwatched")


class Message(msgspec.Struct):
    """What one destination receives at once. ``failures`` counts the passes that failed at it."""

    notices: list[Notice]
    id: str
    failures: int = 0
    addresses: dict[str, str] | msgspec.UnsetType = msgspec.UNSET
    """Each target's address, for grouping. It is set only while sending, and is never stored."""

    @classmethod
    def of(cls, notices: Sequence[Notice], failures: int = 0) -> Message:
        """Return a message whose ID follows from its notices, so that a repeat has the same one."""
        digest = hashlib.sha256(msgspec.json.encode(notices)).hexdigest()
        return cls(list(notices), digest[:16], failures)

    def title(self, project: str) -> str:
        targets = dict.fromkeys((_label(notice), notice.target) for notice in self._latest())
        counts = Counter(label for label, _ in targets)
        summary = ", ".join(f"{count} {label}" for label, count in counts.items())
        return f"{_inert(project)}: {summary}"

    def body(self, limit: int = MAX_TEXT_CHARS) -> str:
        """Return a line for each cause, with the targets that share it.

        To fit into ``limit`` characters, the details go first, and then one name after another.
        """
        lines = self._lines(_MAX_NAMES, with_details=True)
        for names in range(_MAX_NAMES, 0, -1):
            if len(lines) <= _MAX_LINES and len("\n".join(lines)) <= limit:
                break
            lines = self._lines(names, with_details=False)
        return truncate("\n".join(lines), max(1, limit))

    def fields(self, project: str) -> dict[str, object]:
        """Return the JSON object for a webhook or a command."""
        text = f"{self.title(project)}\n{self.body()}"
        return {"id": self.id, "project": project, "text": text, "alerts": self.notices}

    def _lines(self, max_names: int, *, with_details: bool) -> list[str]:
        by_label: dict[tuple[str, str], list[Notice]] = {}
        for notice in self._latest():
            key = _label(notice), notice.problem if with_details else ""
            by_label.setdefault(key, []).append(notice)
        lines: list[str] = []
        for (label, _), notices in by_label.items():
            for group in self._by_cause(notices) if with_details else [notices]:
                names = list(dict.fromkeys(_inert(notice.target) for notice in group))
                detail = _detail(group) if with_details else ""
                lines.append(": ".join(filter(None, [label, first_few(names, max_names), detail])))
        return lines

    def _by_cause(self, notices: Sequence[Notice]) -> list[list[Notice]]:
        """Group notices that are about the same kind of problem."""
        names = OwnNames()
        for target, address in (self.addresses or {}).items():
            names.add(target, address)
        errors = [(notice.target, notice.detail) for notice in notices]
        is_about_login = notices[0].problem in ("offline", "no_login")
        groups = group_by_cause(errors, names, is_about_login=is_about_login)
        return [[notices[index] for index in group] for group in groups]

    def _latest(self) -> list[Notice]:
        """Return the state of each alert at the end of this message, the bad news first."""
        latest: dict[str, Notice] = {}
        for notice in self.notices:
            if notice.event != "reminder" or notice.alert_id not in latest:
                latest[notice.alert_id] = notice
        return sorted(
            latest.values(),
            key=lambda notice: (_EVENT_ORDER.index(notice.event), KINDS.index(notice.problem)),
        )


def _label(notice: Notice) -> str:
    problem = notice.problem.replace("_", " ")
    labels = {
        "alert": problem,
        "reminder": f"still {problem}",
        "recovery": "can be checked again" if notice.problem == "unknown" else "recovered",
        "unwatched": "no longer watched",
    }
    return labels.get(notice.event, notice.event)


def _detail(group: Sequence[Notice]) -> str:
    notice, detail = group[0], common_text(each.detail for each in group)
    quoted = f"`{_inert(detail)}`" if detail else ""
    if not notice.is_closing:
        return quoted
    was = f"was {notice.problem.replace('_', ' ')}"
    if notice.event == "unwatched":
        was += ", and may still be"
    return f"{was}: {quoted}" if quoted else was


def _inert(text: str) -> str:
    return escape_controls(text).translate(_INERT)
