"""``sync`` leaves out the files of a project that may hold passwords."""

import pytest

from preflight.modules.sync import list_source
from tests.support.folders import write_tree

PROJECT = {
    "preflight.yml": b"inventory: {hosts_file: fleet/hosts.csv, vars_dir: [shared]}",
    "fleet/hosts.csv": b"",
    "fleet/map.png": b"",
    "group_vars/all.yml": b"",
    "shared/host_vars/lobby.yml": b"",
    "page/group_vars/unrelated.yml": b"",
    "page/hosts.csv": b"",
}
PAGE = ["page/group_vars/unrelated.yml", "page/hosts.csv"]


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (".", ["fleet/map.png", *PAGE]),
        ("fleet", ["map.png"]),
        ("..", [f"museum/{name}" for name in ["fleet/map.png", *PAGE]]),
    ],
)
def test_source_has_no_config_inventory_or_variables(tmp_path, source, expected):
    project = write_tree(tmp_path / "work/museum", PROJECT)
    (project / "page/link.yml").symlink_to("../preflight.yml")
    names = list_source(project / source, [], {})
    assert sorted(name for name in names if "." in name) == expected
