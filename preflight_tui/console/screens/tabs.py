"""The tabs of a run. One that does not apply to the run is left out."""

from __future__ import annotations

from preflight_tui.console.panes.bars import Tab
from preflight_tui.views.plugins.processes import SYMBOLS, Plugins
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import Parts

_TABS = (
    Tab("run", "screen.run", "Run"),
    Tab("output", "screen.output", "Output"),
    Tab("plugins", "screen.plugins", "Plugins"),
    Tab("capabilities", "screen.capabilities", "Capabilities", "Caps"),
    Tab("wire", "screen.wire", "Wire"),
    Tab("summary", "screen.summary", "Summary"),
    Tab("review", "screen.review", "Review"),  # only a check has it
    Tab("waves", "screen.waves", "Waves"),  # only an apply has it
)

# The screens without a tab of their own: the tab that each appears in, its key and its title there.
_INSIDE = {
    "runs": ("run", "screen.runs", "Other runs"),
    "stream": ("output", "screen.stream", "All machines"),
}


def run_tabs(store: Store, current: str, badge: Parts | None) -> list[Tab]:
    """Return the tabs that have content, and the current one.

    ``badge`` is the result of :func:`plugin_badge`.
    """
    has_content = {
        "run": True,
        "output": True,
        "plugins": badge is not None,
        "capabilities": badge is not None,
        "wire": badge is not None,
        "summary": True,
        "review": store.grid.counts[State.WOULD_CHANGE] > 0,
        "waves": store.waves.plan is not None,
    }
    parent, inner_key, inner_title = _INSIDE.get(current, (current, "", ""))
    tabs: list[Tab] = []
    for tab in _TABS:
        if tab.name == parent and inner_title:
            tabs.append(Tab(current, inner_key, f"{tab.title} ▸ {inner_title}", inner_title))
        elif tab.name == parent or has_content[tab.name]:
            tabs.append(tab._replace(badge=badge) if tab.name == "plugins" and badge else tab)
    return tabs


def plugin_badge(plugins: Plugins) -> Parts | None:
    """Count the plugins that failed, or else are starting, or else are ready.

    Return None if the run uses no plugin.
    """
    states = [plugins.of(name)[0].worst_state for name in plugins.used]
    for state in ("failed", "initializing", "ready"):
        if state in states:
            symbol, style = SYMBOLS[state]
            return [(f"{symbol}{states.count(state)}", style)]
    return [] if states else None
