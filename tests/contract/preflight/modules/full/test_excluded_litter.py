"""The expensive tests of ``../test_excluded_litter.py``."""

from tests.contract.preflight.modules.test_excluded_litter import CONTENT, EXCLUDED
from tests.contract.preflight.modules.test_excluded_litter import task as task
from tests.support.folders import read_tree, write_tree


async def test_built_in_action_keeps_excluded_files_in_other_folders(bench, task, tmp_path):
    other = write_tree(tmp_path / "other", EXCLUDED)
    bench.change_context(builtin_inputs=())
    await bench.converge("sync", **task | {"dest": str(other)})
    assert read_tree(other) == CONTENT | EXCLUDED
