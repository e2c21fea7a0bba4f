"""The key table, from which the bindings, key bar, help, palette and docs are generated.

A key works in one or more contexts. A context is a pane (``matrix``), a screen (``review``), a
dialog (``cancel``), every screen of a run (``app``) or every tab of the project (``home``). The
widget of a context takes its keys with :func:`bindings`, and has an ``action_`` method for each.

- The keys of ``app`` act on the whole run, so the application has their methods, unless the action
  begins with ``screen.``.
- A condition, such as ``live``, counts as ``app``, but the key bar offers the key only while it
  holds.
- A key without an action is an answer of a ``ChoiceDialog``.
- The first of an action's keys is the advertised one, which hints and the help name. It has one
  meaning on all tabs of the project, and one on all tabs of a run.
"""

from __future__ import annotations

import string
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from textual.binding import Binding, BindingType
from textual.dom import DOMNode
from textual.keys import format_key


class Key(NamedTuple):
    """A key binding with its stable ID, action and description.

    ``where`` lists the contexts in which it works. ``hint`` is its label in the key bar, if any. A
    narrow bar drops the highest ``rank`` first.
    """

    id: str
    keys: str
    action: str
    text: str
    where: str
    hint: str = ""
    rank: int = 5


TABLE: tuple[Key, ...] = (
    Key("nav.up", "up,k", "vertical(-1)", "move up", "matrix list log wall", "move", 1),
    Key("nav.down", "down,j", "vertical(1)", "move down", "matrix list log wall"),
    Key("nav.left", "left,h", "horizontal(-1)", "move left", "matrix log wall"),
    Key("nav.right", "right,l", "horizontal(1)", "move right", "matrix log wall"),
    Key("nav.page_up", "pageup,ctrl+u", "page(-1)", "page up", "matrix list log wall"),
    Key("nav.page_down", "pagedown,ctrl+d", "page(1)", "page down", "matrix list log wall"),
    Key("nav.top", "g,home", "edge(-1)", "go to the top", "matrix list log"),
    Key("nav.bottom", "G,end", "edge(1)", "go to the bottom", "matrix list log"),
    Key(
        "review.apply",
        "A,enter",
        "apply",
        "apply the selected changes (asks)",
        "review",
        "apply",
        0,
    ),
    Key("wire.pair", "enter,g", "open", "jump between request and response", "frames", "pair", 2),
    Key("nav.open", "enter", "open", "open, or go to the next pane", "matrix list", "open", 2),
    Key(
        "nav.back",
        "escape",
        "step_back",
        "back, and finally to the home screen",
        "away home",
        "back",
        1,
    ),
    Key("nav.next", "tab", "focus_next", "next pane", "app home", "pane", 6),
    Key("nav.previous", "shift+tab", "focus_previous", "previous pane", "app home"),
    Key("find.next", "n", "hit(1)", "next match", "log", "next", 1),
    Key("find.previous", "N", "hit(-1)", "previous match", "log", "previous", 4),
    Key(
        "find.filter",
        "ampersand",
        "filter",
        "filter the output or the frames",
        "output wire",
        "filter",
        6,
    ),
    Key(
        "log.select", "v", "select_line", "select a line; shift extends", "output log", "select", 4
    ),
    Key("nav.extend_up", "shift+up", "extend(-1)", "extend the selection up", "log"),
    Key("nav.extend_down", "shift+down", "extend(1)", "extend the selection down", "log"),
    Key("nav.open_task", "enter", "open", "open the selected line's task", "stream", "open", 1),
    Key("log.mark", "B,m", "mark", "mark or unmark output lines", "output"),
    Key("log.go_mark", "apostrophe", "go_mark", "go to the next marked line", "output"),
    Key("wall.capture", "r", "capture", "capture the screens again", "wall", "refresh", 0),
    Key("wall.enlarge", "enter", "enlarge", "enlarge one screen", "wall", "enlarge", 2),
    Key(
        "wall.full_size",
        "o",
        "full_size",
        "open the screenshot at full size",
        "wall",
        "full size",
        3,
    ),
    Key("wall.menu", "m", "menu", "open the machine's menu", "wall", "menu", 1),
    Key("wall.back", "escape,q", "back", "leave the wall", "wall", "back", 1),
    Key(
        "wire.filter",
        "ampersand,slash",
        "screen.filter",
        "filter the frames",
        "frames",
        "filter",
        2,
    ),
    Key("find.open", "slash", "screen.find", "find in the run", "app", "find", 3),
    Key(
        "plugin.inspect",
        "i,space",
        "inspect",
        "start and inspect the selected plugin",
        "plugins installed",
        "start now",
        1,
    ),
    Key("run.next_failure", "n", "failure(1)", "next failure", "matrix", "failure", 3),
    Key("run.previous_failure", "N", "failure(-1)", "previous failure", "matrix"),
    Key(
        "log.follow",
        "f",
        "follow",
        "follow the running task, or pause the log",
        "output wire",
        "follow",
        3,
    ),
    Key("run.wire", "W,w", "app.task_wire", "show this task's plugin frames", "matrix", "wire", 7),
    Key("log.wrap", "w", "wrap", "wrap long lines", "output", "wrap", 7),
    Key("log.time", "t", "time", "timestamps: clock, elapsed, off", "output", "time", 7),
    Key("run.diff", "d", "diff", "show the task's diff", "app", "diff", 6),
    Key("task.given", "p", "params", "show the task's params and source", "app"),
    Key(
        "task.edit",
        "E",
        "screen.edit",
        "edit the task and continue, or the plugin",
        "app",
        "edit",
        0,
    ),
    Key("task.edit_here", "E,e", "app.edit", "edit the task", "params"),
    Key(
        "run.filter",
        "F",
        "filter_targets",
        "filter the machines",
        "app targets runs",
        "machines",
        6,
    ),
    Key("run.menu", "m", "app.machine_menu", "open the machine's menu", "matrix", "menu", 4),
    Key("run.mark", "space", "mark", "mark or unmark the machine", "matrix targets answers"),
    Key("run.mark_odd", "U", "mark_odd", "mark the uncommon answers", "answers", "uncommon", 1),
    Key(
        "run.mark_all", "a", "mark_all", "mark all machines in the list, or none", "matrix targets"
    ),
    Key(
        "run.command",
        "exclamation_mark",
        "command",
        "run a script on the marked machines",
        "app targets wall",
    ),
    Key(
        "run.sort",
        "s",
        "sort",
        "sort: inventory, worst or slowest first",
        "app",
        "sort",
        7,
    ),
    Key(
        "copy.line",
        "y",
        "screen.copy",
        "copy the selection or visible lines",
        "app",
        "copy",
        3,
    ),
    Key(
        "copy.all",
        "Y",
        "copy_all",
        "copy all output that passes the filter",
        "output",
        "copy all",
        4,
    ),
    Key("out.export", "O,e", "export", "write the unfiltered output to a file", "output"),
    Key("out.pager", "o", "pager", "open the output of the task in $PAGER", "output"),
    Key("palette", "colon,ctrl+p", "command_palette", "command palette", "app home", "commands", 5),
    Key("run.task", "left_square_bracket", "task(-1)", "previous task", "app"),
    Key("run.next_task", "right_square_bracket", "task(1)", "next task", "app"),
    Key("run.fold", "minus", "fold", "fold the current action, or all", "app"),
    Key("run.unfold", "plus,equals_sign", "unfold", "unfold the action, or all", "app"),
    Key(
        "run.cancel",
        "c",
        "screen.for_run('cancel')",
        "cancel this task, its machine or the run (asks)",
        "live",
        "cancel",
        1,
    ),
    Key(
        "run.cancel_all",
        "C",
        "screen.for_run('cancel_run')",
        "cancel the run (asks)",
        "live",
        "cancel run",
        4,
    ),
    Key(
        "run.pause",
        "P",
        "screen.for_run('pause')",
        "pause the waves, or continue them",
        "rollout",
        "pause",
        1,
    ),
    Key("run.halt", "S", "screen.for_run('halt')", "halt the waves (asks)", "rollout", "halt", 1),
    Key(
        "run.retry",
        "r",
        "screen.for_run('retry')",
        "retry this task, its machine or the run (asks)",
        "over",
        "retry",
        1,
    ),
    Key(
        "run.retry_all",
        "R",
        "screen.for_run('retry_all')",
        "retry all unfinished tasks (asks)",
        "over",
        "retry all",
        4,
    ),
    Key(
        "run.cancelling",
        "K",
        "cancelling",
        "show cancellation progress",
        "cancelled",
        "cancel steps",
        3,
    ),
    Key(
        "run.kill",
        "K",
        "app.kill",
        "kill the tasks that are still stopping",
        "cancelling",
        "kill now",
        0,
    ),
    Key("pane.zoom", "z", "screen.zoom", "maximize or restore the pane", "app", "zoom", 6),
    Key("ui.mouse", "M", "mouse", "toggle the mouse, to select text", "app home"),
    Key("screen.next", "greater_than_sign,full_stop", "screen.tab(1)", "next tab", "app home"),
    Key("screen.previous", "less_than_sign,comma", "screen.tab(-1)", "previous tab", "app home"),
    Key("screen.run", "1", "go('run')", "run overview", "app"),
    Key("screen.output", "2", "go('output')", "task output", "app"),
    Key("screen.plugins", "3", "go('plugins')", "plugin list", "app"),
    Key("screen.capabilities", "4", "go('capabilities')", "plugin capabilities", "app"),
    Key("screen.wire", "5", "go('wire')", "plugin protocol frames", "app"),
    Key("screen.summary", "6", "go('summary')", "run summary", "app"),
    Key("screen.review", "V,7", "go('review')", "review the changes", "checked", "review", 1),
    Key(
        "screen.stream",
        "8",
        "go('stream')",
        "combined output of all machines",
        "one_task",
        "all machines",
        2,
    ),
    Key("screen.waves", "9", "go('waves')", "waves, and screens before and after", "app"),
    Key("screen.runs", "0", "go('runs')", "switch to another run", "app"),
    Key("screen.home", "H", "home_screen", "home screen; the run continues", "app wall"),
    Key("home.targets", "1", "go('targets')", "machines and their status", "home"),
    Key("home.playbooks", "2", "go('playbooks')", "playbooks", "home"),
    Key("home.plugins", "3", "go('plugins')", "plugins", "home"),
    Key("home.runs", "4,0", "go('runs')", "runs, live ones first", "home"),
    Key("home.action_list", "5", "go('actions')", "actions that playbooks can use", "home"),
    Key("home.changes", "6", "changes", "changes: who changed what, and when", "home"),
    Key("home.last_run", "L", "last_run", "open a waiting rollout, or the newest run", "home"),
    Key("home.reload", "ctrl+r", "reload", "read the project's files again", "home"),
    Key("home.refresh", "r", "contact", "refresh health and apps, and stay live", "targets"),
    Key("home.journals", "r", "read_journals", "read the machines' journals", "changes", "refresh"),
    Key("home.run_diff", "d", "run_diff", "show the diff that the apply recorded", "changes"),
    Key("home.stop_live", "P", "stop_live", "stop refreshing", "targets"),
    Key("home.screens", "v", "screens", "show what the machines display", "targets"),
    Key("home.wake", "W", "wake", "send Wake-on-LAN (asks)", "targets"),
    Key("home.add", "n", "add_machine", "add a machine", "targets"),
    Key(
        "home.find", "slash", "filter_targets", "filter or search the list", "targets runs changes"
    ),
    Key("home.sort", "s", "sort", "sort: worst first, by fullest disk, or by any fact", "targets"),
    Key("home.columns", "C", "columns", "show facts as columns, such as disk space", "targets"),
    Key(
        "home.edit",
        "E,e",
        "edit",
        "open the file in $EDITOR",
        "targets playbooks installed broken wall",
    ),
    Key("home.check", "c", "check", "check: show what would change", "playbooks targets"),
    Key("home.review", "V,r", "review", "check, then pick the changes to apply", "playbooks"),
    Key("home.apply", "A,a", "apply", "apply the playbook (asks)", "playbooks"),
    Key("home.review_target", "V,R", "review", "check, then pick the changes to apply", "targets"),
    Key("home.apply_target", "A", "apply", "apply a playbook (asks)", "targets"),
    Key("home.health", "h", "", "check the health", "menu"),
    Key("home.log", "l", "log", "read a log", "menu targets"),
    Key("home.apps", "a", "", "list the apps", "menu"),
    Key("home.restart_app", "r", "", "restart an app or a service", "menu"),
    Key("home.stop_app", "x", "", "stop an app", "menu"),
    Key("home.start_app", "s", "", "start an app", "menu"),
    Key("home.reboot", "b", "", "reboot, and wait for the machines (asks)", "menu"),
    Key("home.out_of_service", "o", "", "take out of service, or put back", "menu"),
    Key("home.fetch", "f", "fetch", "fetch logs or other files", "targets"),
    Key("home.doctor", "D", "doctor", "diagnose the connection with doctor", "targets"),
    Key("home.shell", "S", "shell", "open an SSH shell", "targets wall"),
    Key("home.actions", "m", "actions", "list what can be done with the selection", "targets"),
    Key("home.new_playbook", "N", "new_playbook", "create a playbook", "playbooks"),
    Key("home.unfold", "plus,equals_sign", "steps(True)", "show the steps of actions", "playbooks"),
    Key("home.fold", "minus", "steps(False)", "hide the steps of actions", "playbooks"),
    Key("home.choose_targets", "t", "choose_targets", "choose machines and groups", "playbooks"),
    Key("home.choose_tags", "T", "choose_tags", "choose tags", "playbooks"),
    Key(
        "home.variables",
        "dollar_sign,v",
        "variables",
        "set variables and secret variables",
        "playbooks",
    ),
    Key(
        "home.copy", "y", "copy", "copy an action's task or a plugin's failure", "actions installed"
    ),
    Key("home.demo", "d", "demo", "open the demo fleet", "welcome"),
    Key("home.init", "i", "init", "create a project", "welcome"),
    Key(
        "pick.tick",
        "space",
        "tick",
        "tick the entry; on a tag, press again to skip it",
        "picker",
        "tick",
        1,
    ),
    Key(
        "pick.accept",
        "enter",
        "accept",
        "choose the ticked entries, or this one",
        "picker",
        "accept",
        1,
    ),
    Key("pick.cancel", "escape", "dismiss", "keep the previous choice", "picker", "cancel", 1),
    Key("pick.up", "up", "move(-1)", "previous entry", "picker"),
    Key("pick.down", "down", "move(1)", "next entry", "picker"),
    Key("pick.page_up", "pageup", "page(-1)", "previous page", "picker"),
    Key("pick.page_down", "pagedown", "page(1)", "next page", "picker"),
    Key("review.tick", "space", "select", "select the change or machine", "review", "select", 1),
    Key("review.all", "a", "select_all", "select all or none", "review", "all", 2),
    Key("help", "question_mark,f1", "help", "key reference", "app home dialog palette", "help", 1),
    Key(
        "app.quit",
        "q,ctrl+q",
        "leave",
        "quit (asks while the run is active)",
        "app home",
        "quit",
        2,
    ),
    Key("dialog.close", "escape", "close", "close the dialog and do nothing", "dialog"),
    Key("dialog.yes", "y", "", "confirm with the first answer", "question"),
    Key("dialog.close_text", "q,d,y", "close", "close", "text"),
    Key("dialog.close_params", "p", "close", "close", "params"),
    Key("dialog.close_help", "question_mark,f1", "close", "close", "help"),
    Key("dialog.all_keys", "a", "all_keys", "show all keys, or fewer", "help"),
    Key("dialog.close_progress", "q,y", "close", "hide the progress", "cancelling"),
    Key("cancel.task", "c", "", "cancel the task, or the marked machines", "cancel"),
    Key("cancel.action", "a", "", "cancel the action on this machine", "cancel"),
    Key("cancel.target", "t", "", "cancel the machine", "cancel"),
    Key("cancel.run", "C", "", "cancel the whole run", "cancel"),
    Key("cancel.progress", "K", "", "show the progress of the cancel", "cancel"),
    Key("retry.task", "r", "", "retry the task, or the named machines", "retry"),
    Key("retry.target", "t", "", "retry the machine", "retry"),
    Key("retry.all", "R", "", "retry all unfinished tasks", "retry"),
    Key("retry.whole", "A", "", "run the whole playbook again", "retry"),
    Key("quit.detach", "d", "", "detach; the run continues", "quit"),
    Key("quit.cancel", "C", "", "cancel the run and quit", "quit"),
    Key("apply.confirm", "A,a", "", "apply the reviewed changes", "apply"),
    Key("apply.waves", "w", "", "switch waves on or off", "apply"),
    Key("apply.wait", "o", "", "wait for machines that are off", "apply"),
    Key("apply.copy", "c", "", "copy the command", "apply"),
    Key("apply.review_again", "V,a", "", "check and review again", "review_again"),
    Key("rollout.halt", "S", "", "halt the rollout", "halt"),
    Key("rollout.accept", "A", "", "treat the machine as healthy, and continue", "halt"),
    Key("script.run", "r", "", "run the script", "script"),
    Key("script.root", "R", "", "run it as root", "script"),
    Key("script.read_only", "o", "", "switch read-only on or off", "script"),
    Key("script.older", "up", "recall(1)", "older entry", "command"),
    Key("script.newer", "down", "recall(-1)", "newer entry", "command"),
    Key("viewer.find", "slash", "find", "find", "viewer"),
    Key("viewer.filter", "ampersand", "filter", "filter", "viewer"),
    Key("viewer.follow", "f", "follow", "follow the end, or pause", "viewer"),
    Key("viewer.wrap", "w", "wrap", "wrap lines", "viewer"),
    Key("viewer.copy", "y", "copy", "copy", "viewer"),
    Key("viewer.reload", "r", "reload", "read again", "viewer"),
    Key("viewer.back", "escape,q", "back", "back", "viewer"),
    Key("add.confirm", "a", "", "add the machine", "add"),
    Key("add.install_key", "i", "", "install your SSH key, and add the machine", "add"),
    Key("add.without_password", "w", "", "add it without its password", "add"),
    Key("form.next", "down", "app.focus_next", "next field", "form"),
    Key("form.previous", "up", "app.focus_previous", "previous field", "form"),
    Key("form.submit", "ctrl+s", "submit", "submit", "form"),
)

_BY_ID = {key.id: key for key in TABLE}

PRIORITY = (
    Binding(
        "ctrl+c",
        "interrupt",
        "cancel the run; again: kill; again: quit",
        id="run.interrupt",
        priority=True,
    ),
    Binding("ctrl+q", "leave", "quit", id="app.quit_now", priority=True),
    Binding(
        "ctrl+z",
        "suspend_process",
        "suspend the console, not the run",
        id="ui.stop",
        priority=True,
    ),
)
"""Keys that also work in dialogs and text fields."""


SECTIONS = (
    ("cancel, retry, quit", ("run.cancel", "run.interrupt", "run.kill", "run.retry", "app.quit")),
    ("screens", ("screen.", "help", "palette", "pane.", "ui.")),
    ("machines and tasks", ("run.", "task.", "plugin.")),
    ("navigation", ("nav.",)),
    ("output", ("log.", "find.", "copy.", "out.")),
    ("wire", ("wire.",)),
    ("thumbnail wall", ("wall.",)),
    ("log viewer", ("viewer.",)),
    ("review", ("review.",)),
    ("home screen", ("home.", "pick.")),
    (
        "dialogs",
        ("dialog.", "cancel.", "retry.", "quit.", "apply.", "rollout.", "script.", "add.", "form."),
    ),
)
"""The sections of the help, each with the ID prefixes that it lists."""

HOME_CONTEXTS = {
    "targets": "targets",
    "playbooks": "playbooks",
    "installed": "plugins",
    "actions": "actions",
    "runs": "runs",
    "changes": "changes",
    "home": "every tab",
    "wall": "thumbnail wall",
    "viewer": "log viewer",
    "picker": "lists to pick from",
    "welcome": "outside a project",
    "broken": "errors in preflight.yml",
}
"""The contexts of the home screen, with their titles. Its keys never conflict with a run's."""

DIALOG_CONTEXTS = {
    "dialog": "",
    "palette": "",
    "question": "",
    "text": "a diff or a report",
    "help": "this reference",
    "params": "task params",
    "cancelling": "while cancelling",
    "form": "forms",
    "cancel": "Cancel",
    "retry": "Retry",
    "quit": "Quit",
    "apply": "Apply",
    "review_again": "Review",
    "halt": "Halt, Health unknown",
    "menu": "Menu",
    "command": "script or search prompt",
    "script": "Run a script",
    "add": "Add a machine",
}
"""The contexts of dialogs, with their titles. Their keys conflict only within one dialog."""

_ONLY_IN = DIALOG_CONTEXTS | {
    "targets": "targets",
    "playbooks": "playbooks",
    "welcome": "outside a project",
    "picker": "lists to pick from",
    "matrix": "machines × tasks",
    "log": "output",
    "stream": "all machines",
    "answers": "a command's summary",
    "frames": "wire",
    "plugins": "plugins",
    "review": "review",
}

_BAR_NAMES = {"enter": "⏎", "tab": "⇥", "space": "␣"}

_CONDITIONS = frozenset({"live", "over", "checked", "away", "rollout", "one_task", "cancelled"})


def bindings(where: str, *, only: str = "", priority: bool = False) -> list[BindingType]:
    """Return the bindings of a context, or ``only`` the one with that ID.

    With ``priority``, they act before those of the focused widget.
    """
    return [
        Binding(
            key.keys,
            _action(key, where),
            key.text,
            id=f"{where}.{key.id}",
            show=False,
            priority=priority,
        )
        for key in TABLE
        if where in bound(key) and only in ("", key.id)
    ]


def _action(key: Key, where: str) -> str:
    """Return a key's action, addressed to the application if it acts on the whole run."""
    is_global = where in ("app", "home", "dialog", "palette") and "app" in bound(key)
    if is_global and not key.action.startswith("screen."):
        return f"app.{key.action}"
    return key.action


def by_id(name: str) -> Key:
    """Return the key with an action ID."""
    return _BY_ID[name]


def bound(key: Key) -> list[str]:
    """Return the contexts in which a key is bound.

    Keys that depend on the run's state are bound globally, and explain when they do not apply.
    """
    contexts = ("app" if context in _CONDITIONS else context for context in key.where.split())
    return list(dict.fromkeys(contexts))


def works_in_run(key: Key) -> bool:
    """Return whether a key works on some tab of a run."""
    return bool(set(bound(key)) - {*HOME_CONTEXTS, *DIALOG_CONTEXTS})


def names(keys: str) -> list[str]:
    """Convert Textual's comma-separated key names to display names."""
    symbols = {"esc", *string.punctuation}
    return [format_key(name) if format_key(name) in symbols else name for name in keys.split(",")]


def keys_of(name: str, overrides: Mapping[str, str]) -> list[str]:
    """Return Textual's names of the keys that are bound to an action ID."""
    return [key for key in overrides.get(name, _BY_ID[name].keys).split(",") if key]


def first_key(name: str, overrides: Mapping[str, str]) -> str:
    """Return the key that hints name for an action ID. Any other name is a fixed key."""
    if name not in _BY_ID:
        return name
    return (keys_of(name, overrides) or keys_of("palette", overrides) or ["colon"])[0]


def key_name(name: str, overrides: Mapping[str, str]) -> str:
    """Return the display name of an action's first key, or of the palette key if it is unbound."""
    return names(first_key(name, overrides))[0]


def bar_name(key: Key, overrides: Mapping[str, str]) -> str:
    """Return a key's name in the key bar, taking overrides into account."""
    if key.id == "nav.up":
        ids = ("nav.up", "nav.down", "nav.left", "nav.right")
        return "".join(
            key_name(name, overrides) if name in overrides else arrow
            for name, arrow in zip(ids, "↑↓←→", strict=True)
        )
    name = key_name(key.id, overrides)
    return _BAR_NAMES.get(name, name)


def section(title: str) -> list[tuple[str, str, str]]:
    """Return the keys, description and ID of each entry in a help section."""
    rows = [(key.keys, _description(key), key.id) for key in TABLE if section_of(key.id) == title]
    known = {binding for key in TABLE for binding in key.keys.split(",")}
    rows += [
        (binding.key, binding.description, "")
        for binding in PRIORITY
        if binding.key not in known and section_of(binding.id or "") == title
    ]
    return rows


def section_of(name: str) -> str:
    """Return the title of the help section for an ID."""
    return next(title for title, prefixes in SECTIONS if name.startswith(prefixes))


def _description(key: Key) -> str:
    """Return a key's description, naming its pane if it works in only one."""
    contexts = [context for context in bound(key) if context not in HOME_CONTEXTS] or bound(key)
    where = _ONLY_IN.get(contexts[0], "") if len(contexts) == 1 else ""
    return f"{key.text} ({where})" if where else key.text


def hints(contexts: Iterable[str]) -> list[Key]:
    """Return the key bar's entries for the active contexts, without duplicate keys."""
    enabled = set(contexts)
    offered: list[Key] = []
    taken: set[str] = set()  # a pane's keys come first in the table, and shadow global ones
    for key in TABLE:
        keys = key.keys.split(",")
        if key.hint and enabled & set(key.where.split()) and keys[0] not in taken:
            offered.append(key)
            taken.update(keys)
    return offered


def bound_actions(focused: DOMNode) -> dict[str, tuple[str, DOMNode]]:
    """Return the actions that a widget and its screen bind, with their nodes, by action ID."""
    return {
        binding.id.partition(".")[2]: (binding.action, node)
        for node in reversed(focused.ancestors_with_self)
        for base in reversed(type(node).__mro__)
        for binding in vars(base).get("BINDINGS", ())
        if isinstance(binding, Binding) and binding.id and binding.id.partition(".")[2] in _BY_ID
    }


def keymap(overrides: Mapping[str, str]) -> dict[str, str]:
    """Build Textual's keymap from overrides by ID, ignoring unknown IDs."""
    return {
        # An empty value would keep the default.
        f"{where}.{name}": ",".join(keys_of(name, overrides)) or "no-key"
        for name in overrides
        if name in _BY_ID
        for where in bound(_BY_ID[name])
    }
