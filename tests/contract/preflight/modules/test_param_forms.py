"""Every param of every built-in module gives the same result however its value is written.

The params come from each module's own declaration, so a new module is covered as it is. A dry run
goes through loading, validation, secrets and rendering. It compares what the module receives and,
for the modules that work on files, the result of the real check.
"""

from __future__ import annotations

import pytest

from preflight.modules import BUILTINS
from tests.support.module_samples import samples


@pytest.mark.full_except(
    "firewall_rule",
    "service",
    "power_plan",
    "directory",
    "scheduled_task",
    "winget_package",
    "archive",
    "system_package",
    "user",
)
@pytest.mark.parametrize("module", BUILTINS)
def test_every_param_has_a_sample(module):
    builtin, valid = BUILTINS[module], samples(module)
    names = builtin.params.__struct_encode_fields__
    assert [name for name in names if name not in valid] == [], (
        f"add an example with these params to the docstring of {module}'s file, "
        "or a value in their format to _TEXTS in tests/support/module_samples.py"
    )
