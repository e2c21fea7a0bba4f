"""Render a run as JUnit XML, with a suite per target and a test case per task.

CI jobs rely on the cases, their ``type`` and the counts, so these keep the engine's terms. What
people read, a machine's outcome and the text of a failure, comes from the model of the text report.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple, TextIO
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from msgspec.structs import replace

from preflight.errors import Problem, Reason
from preflight.events import (
    Event,
    HealthChecked,
    ItemFinished,
    Outlook,
    PlanRefused,
    RolloutChanged,
    RunFinished,
    RunStarted,
    TargetBusy,
    TargetFinished,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    status_word,
)
from preflight.events.bus import Sink
from preflight.events.warning_gate import was_left_alone
from preflight.events.whole_lines import LineTail
from preflight.text import escape_controls
from preflight_tui.views.changes.differences import is_conditional
from preflight_tui.views.changes.outlook import headline, is_waiting
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.outcomes import LEFT_ALONE, NO_LOGIN
from preflight_tui.views.results.problems import NOTICES
from preflight_tui.views.results.problems import Problem as RunProblem
from preflight_tui.views.results.warnings import Warnings
from preflight_tui.views.text.sanitize import plain, plain_lines, plain_output
from preflight_tui.views.text.wording import join_names

_ITEM_TAIL_LINES = 20
_MAX_NAMES = 8
_NOT_IN_XML = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


class _FailedItems:
    """Keeps the errors and last output of failed items. A loop's own tail is of its last item."""

    def __init__(self) -> None:
        self._tails: dict[tuple[str, str, str], LineTail] = {}  # by target, task and item
        self._lines: dict[tuple[str, str], list[str]] = {}

    def add(self, event: TaskOutput | ItemFinished) -> None:
        task = event.target, event.task
        if isinstance(event, ItemFinished):
            output = self._tails.pop((*task, str(event.index)), ())
            if event.status in ("failed", "cancelled") and (event.error or output):
                heading = f"item {plain(event.label) or event.index}: {event.error or event.status}"
                self._lines.setdefault(task, []).extend([*plain_lines(heading), *output])
        elif event.item:
            tail = self._tails.setdefault((*task, event.item), LineTail(_ITEM_TAIL_LINES))
            tail.extend(event.lines)

    def complete(self, event: TaskFinished) -> TaskFinished:
        lines = self._lines.pop((event.target, event.task), event.output_tail)
        return replace(event, output_tail=lines)


class _Finding(NamedTuple):
    """A problem of one target, and its words."""

    problem: RunProblem
    words: str


class _Report:
    """An event sink. Events decide the cases and their types, and ``Results`` has the words."""

    def __init__(self, out: TextIO) -> None:
        self._out = out
        self._root = Element("testsuites")
        self._suites: dict[str, Element] = {}
        self._loops = _FailedItems()
        self._results = Results()
        self._results.problems.on_report = self._record_finding
        self._findings: list[_Finding] = []  # of the current event
        self._elements: dict[tuple[int, str], Element] = {}  # by a problem's identity, and target

    def __call__(self, event: Event) -> None:
        for shown in self._results.as_one_task(event):
            self._findings.clear()
            self._add(self._results.fold(shown))

    def _add(self, event: Event) -> None:
        match event:
            case RunStarted():
                self._root.set("name", _xml_text(event.playbook))
            case TargetStarted():
                self._suite(event.target).set("timestamp", event.ts)
            case TargetBusy():  # its tasks run again
                del self._suite(event.target)[:]
            case TargetUnreachableEvent():
                self._fail(event, self._case(event, "connect"), "error", "unreachable")
            case PlanRefused():
                for violation in event.violations:
                    self._fail(event, self._case(event, violation.task), "error", violation.reason)
            case TaskOutput() | ItemFinished():
                self._loops.add(event)
            case TaskFinished():
                self._add_task(self._loops.complete(event))
            case HealthChecked() if event.phase != "before" and event.verdict is not None:
                self._add_health(event)
            case TargetFinished():
                self._finish_target(event)
            case RolloutChanged(state="halted"):
                case = self._case(replace(event, target="rollout"), f"wave {event.wave}")
                _add_problem(case, "error", "halted", event.reason)
                _set_totals(self._suite("rollout"), 0.0)
            case RunFinished():
                self._finish(event)
            case _:
                pass

    def _record_finding(self, problem: RunProblem, text: str) -> None:
        if problem.kind not in NOTICES:
            self._findings.append(_Finding(problem, problem.saying(text)))

    def _suite(self, target: str) -> Element:
        if target not in self._suites:
            self._suites[target] = SubElement(self._root, "testsuite", name=_xml_text(target))
        return self._suites[target]

    def _case(self, event: Event, name: str) -> Element:
        attributes = {
            "name": _xml_text(name),
            "classname": _xml_text(event.target),
            "time": "0.000",
        }
        return SubElement(self._suite(event.target), "testcase", attributes)

    def _fail(
        self,
        event: Event,
        case: Element,
        tag: str,
        reason: str,
        cause: str = "",
        output: Sequence[str] = (),
    ) -> None:
        """Give a case the event's next finding, or ``cause`` if the other reports omit it."""
        finding = self._findings.pop(0) if self._findings else None
        text = "\n".join([finding.words if finding else cause, *map(plain_output, output)])
        element = _add_problem(case, tag, reason, text)
        if finding:
            self._elements[id(finding.problem), event.target] = element

    def _add_task(self, event: TaskFinished) -> None:
        case = self._case(event, self._results.plans.task_name(event, event.name))
        case.set("time", f"{event.elapsed_ms / 1000:.3f}")
        if event.status in ("failed", "cancelled"):
            cause = event.error or event.message
            reason = event.reason or event.status
            self._fail(event, case, "failure", reason, cause, event.output_tail)
        elif event.status == "skipped":
            message = "; ".join([event.message or event.reason, *self._consequences(event)])
            SubElement(case, "skipped", message=_xml_text(message))
        elif message := "; ".join(
            filter(None, [event.error or event.message, *self._consequences(event)])
        ):
            status = status_word(event.status, dry_run=self._results.is_check)
            status = "waits" if is_waiting(event) else status
            SubElement(case, "system-out").text = _xml_lines(f"{status}: {message}")

    def _consequences(self, event: TaskFinished) -> list[str]:
        """Say what a task will do after earlier ones."""
        texts = [
            "may change after earlier tasks" if is_conditional(event) else "",
            headline(event.outlook or Outlook(), self._results.differences.name_of),
        ]
        return [text for text in texts if text]

    def _add_health(self, event: HealthChecked) -> None:
        case, suite = self._case(event, "health"), self._suite(event.target)
        case.set("time", f"{event.elapsed_ms / 1000:.3f}")
        if event.verdict == "unhealthy":
            self._fail(event, case, "failure", Reason.UNHEALTHY, event.reason, event.journal)
        elif event.verdict == "unknown":
            self._fail(event, case, "error", Reason.HEALTH_UNKNOWN, event.reason)
        _set_totals(suite, float(suite.get("time", 0)) * 1000)

    def _finish_target(self, event: TargetFinished) -> None:
        suite = self._suite(event.target)
        if event.status == "not_started" and event.reason == Reason.HALTED:
            SubElement(self._case(event, "tasks"), "skipped", message=_xml_text(event.message))
        elif event.status == "not_started":
            self._fail(event, self._case(event, "connect"), "error", "not started", event.message)
        elif event.status != "ok" and _first_problem(suite) is None:
            case = self._case(event, LEFT_ALONE.word if was_left_alone(event) else event.status)
            self._fail(event, case, "error", event.reason or event.status, event.message)
        leftovers = self._results.problems.leftovers(event.target)
        if leftovers and (problem := _first_problem(suite)) is not None:
            _append_lines(problem, leftovers)
        _set_totals(suite, event.elapsed_ms)

    def _finish(self, event: RunFinished) -> None:
        for word, targets in self._results.outcomes().items():
            value = "not logged in" if word == NO_LOGIN.word else word  # scripts may read it
            for target in targets:
                properties = Element("properties")
                SubElement(properties, "property", name="outcome", value=value)
                self._suite(target).insert(0, properties)
        self._name_shared_causes()
        errors = dict.fromkeys(self._results.loose_errors.lines(), str(Reason.WARNING_AS_ERROR))
        _add_errors(self._root, errors | ({event.error: "failed"} if event.error else {}))
        _add_warnings(self._root, self._results.warnings)
        _set_totals(self._root, event.elapsed_ms)
        self._out.write(_document(self._root))
        self._out.flush()

    def _name_shared_causes(self) -> None:
        """Each target keeps its own case, so a failure names the group that it belongs to."""
        for problem in self._results.problems.all():
            groups = (sorted(cause.texts) for cause in problem.causes)
            for targets in (each for each in groups if len(each) > 1):
                line = f"the same problem on {plain(join_names(targets, _MAX_NAMES))}"
                for target in targets:
                    if (element := self._elements.get((id(problem), target))) is not None:
                        _append_lines(element, [line])


def junit_sink(out: TextIO) -> Sink:
    """Return a sink that writes the document when the run ends."""
    return _Report(out)


def error_report(problems: Sequence[Problem]) -> str:
    """Return a report of the errors that prevented a run, so that CI has something to show."""
    root = Element("testsuites")
    suite = SubElement(root, "testsuite", name="preflight")
    for problem in problems:
        name = f"configuration, line {problem.line}" if problem.line else "configuration"
        case = SubElement(suite, "testcase", name=name, classname=_xml_text(problem.file))
        _add_problem(case, "error", "configuration", plain(str(problem)))
    for element in (suite, root):
        _set_totals(element, 0.0)
    return _document(root)


def _number_namesakes(root: Element) -> None:
    """Make the names of cases distinct, because GitLab keeps one case per class and name."""
    counts: dict[tuple[str, str], int] = {}
    for case in root.iter("testcase"):
        classname, name = case.attrib["classname"], case.attrib["name"]
        while (classname, case.attrib["name"]) in counts:
            counts[classname, name] += 1
            case.set("name", f"{name} ({counts[classname, name]})")
        counts[classname, case.attrib["name"]] = 1


def _document(root: Element) -> str:
    _number_namesakes(root)
    indent(root)
    # Character references keep the document valid whatever the encoding of stdout.
    body = tostring(root, encoding="us-ascii").decode()
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{body}\n'


def _add_errors(root: Element, errors: dict[str, str]) -> None:
    """Add a suite for the errors that have failed no task or target. Each maps to its type."""
    if not errors:
        return
    suite = SubElement(root, "testsuite", name="preflight errors")
    for error, reason in errors.items():
        case = SubElement(suite, "testcase", name="error", classname="errors", time="0.000")
        _add_problem(case, "error", reason, error)
    _set_totals(suite, 0.0)


def _add_warnings(root: Element, warnings: Warnings) -> None:
    """Add a suite with a passing case per warning, because CI systems show only cases."""
    if not warnings:
        return
    suite = SubElement(root, "testsuite", name="preflight warnings")
    for number, warning in enumerate(warnings, 1):
        name = ": ".join(filter(None, [f"warning {number}", warning.task_name]))
        case = SubElement(
            suite, "testcase", name=_xml_text(name), classname="warnings", time="0.000"
        )
        text = f"{plain(warning.describe(len(warning.targets)))}\n{warning.detail}".rstrip()
        SubElement(case, "system-out").text = _xml_lines(f"warning: {text}")
    _set_totals(suite, 0.0)


def _first_problem(suite: Element) -> Element | None:
    return next((each for each in suite.iter() if each.tag in ("failure", "error")), None)


def _append_lines(problem: Element, lines: Sequence[str]) -> None:
    problem.text = _xml_lines("\n".join([problem.text or "", *lines]).lstrip())


def _add_problem(case: Element, kind: str, reason: str, text: str) -> Element:
    first = next(iter(plain_lines(text)), reason)
    child = SubElement(case, kind, type=_xml_text(reason), message=_xml_text(first))
    child.text = _xml_lines(text)
    return child


def _set_totals(element: Element, elapsed_ms: float) -> None:
    element.set("time", f"{elapsed_ms / 1000:.3f}")
    element.set("tests", str(len(list(element.iter("testcase")))))
    for name, tag in (("failures", "failure"), ("errors", "error"), ("skipped", "skipped")):
        if element.tag == "testsuite" or tag != "skipped":  # Jenkins rejects it on the root
            element.set(name, str(len(list(element.iter(tag)))))


def _xml_text(text: str) -> str:
    """Escape control characters, and replace the others that XML forbids."""
    return _NOT_IN_XML.sub("\ufffd", escape_controls(text))


def _xml_lines(text: str) -> str:
    return "\n".join(map(_xml_text, plain_lines(text)))
