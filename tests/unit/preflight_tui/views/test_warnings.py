from preflight.events import Diagnostic, PluginWarning
from preflight_tui.views.warnings import Warnings


def described(*events):
    warnings = Warnings()
    for event in events:
        warnings.add(event, lambda event: event.task.upper())
    return [warning.describe() for warning in warnings]


def warning(target, text, task=""):
    return Diagnostic(level="warning", target=target, task=task, summary=text)


def test_targets_share_a_warning_that_names_them():
    events = [warning(name, f"cannot save {name}.json") for name in ("a", "b", "a")]
    assert described(*events) == ["a, b: cannot save a.json"]


def test_target_may_be_named_like_a_word_of_the_warning():
    events = [warning(name, "the kiosk is locked") for name in ("kiosk", "web")]
    assert described(*events) == ["kiosk, web: the kiosk is locked"]


def test_warnings_differ_by_number_and_by_task():
    events = [warning("a", "1 left", "t"), warning("b", "2 left", "t"), warning("b", "1 left", "u")]
    assert described(*events) == ["a: T: 1 left", "b: T: 2 left", "b: U: 1 left"]


def test_plugin_warnings_count_but_other_levels_do_not():
    plugin = PluginWarning(target="a", plugin="p", kind="slow_start", detail="3 s")
    others = [Diagnostic(level="info", summary="x"), Diagnostic(level="error", summary="y")]
    assert described(plugin, *others) == ["a: plugin p slow_start: 3 s"]
