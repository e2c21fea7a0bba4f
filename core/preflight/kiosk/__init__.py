"""All that the engine knows of ``preflight/linux-kiosk``.

Its steps and scripts are in ``builtin_actions/linux-kiosk``. Stored bundles carry their own copy of
those, so a filter keeps its name and arguments, and a folder its path.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from preflight.action_rules import ActionRules, FolderRules
from preflight.kiosk import filters, inputs, media, mistakes

if TYPE_CHECKING:
    from preflight.events import Change


def _changed_input_names(changes: Sequence[Change]) -> list[str]:
    from preflight.kiosk.changed_inputs import changed_input_names  # would slow every start

    return changed_input_names(changes)


RULES = ActionRules(
    problems=inputs.problems_of_use,
    mistakes=mistakes.find_mistakes,
    mistake_names=mistakes.NAMES,
    filters=filters.FILTERS,
    folders={
        media.DEST: media.RULES,
        "/var/lib/preflight-kiosk/site": FolderRules(guards_build=True, may_hold_program=False),
    },
    changed_input_names=_changed_input_names,
    content_inputs=inputs.CONTENT,
    list_inputs=("media_folder",),
    is_later_input=inputs.is_later_input,
    recipe_variables=("resolution", "sound_output", "volume"),
    app_conflict="linux-kiosk shows its folder with an app of the same name",
    readable_secret=(
        "linux-kiosk hides only the login of a URL, and every account can read the rest: keep "
        "secrets to the login, or accept that with 'ignore_warnings: [readable_secret]'"
    ),
)
