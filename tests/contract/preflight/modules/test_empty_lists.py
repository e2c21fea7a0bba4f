"""An empty list of things to act on is nothing to do. Other empty lists get a clear error."""

import pytest

from preflight.errors import ModuleError
from preflight.modules import BUILTINS


@pytest.mark.parametrize(
    ("module", "args"), [("shell", {"cmd": "true", "unless": []}), ("screen", {"like": []})]
)
def test_a_list_that_needs_an_entry_says_so(module, args):
    with pytest.raises(ModuleError, match="is an empty list: add an entry, or remove the key"):
        BUILTINS[module].validate(args)
