"""The expensive tests of ``../test_package.py``."""

import pytest

from preflight.errors import ModuleError
from tests.powershell.test_package import GUID, keep_product
from tests.powershell.test_package import pytestmark as pytestmark


async def test_batch_installer_receives_its_args(bench, machine):
    machine.install("setup.cmd", 'echo "args: $*" >&2; exit 9')
    package = {"product_id": GUID, "source": "bin/setup.cmd", "args": ["/S", "X=1"]}
    with pytest.raises(ModuleError, match="args: /S X=1"):
        await bench.apply("package", packages=[package])


@pytest.mark.parametrize("source", ["setup.exe", r"C:\setup.exe"])
async def test_update_follows_the_installers_file(bench, machine, tmp_path, source):
    file = machine.path(source) if ":" in source else tmp_path / source
    package = {"product_id": GUID, "source": source, "update": True}
    keep_product(bench, machine)
    for build in (b"first", b"second", b"first"):
        file.write_bytes(build)
        plain = await bench.check("package", packages=[package | {"update": False}])
        assert not plain.needs_change
        await bench.converge("package", packages=[package])
    assert [run["file"].endswith("setup.exe") for run in bench.target.programs] == [True] * 3

    file.write_bytes(b"broken")
    keep_product(bench, machine, 1603)
    with pytest.raises(ModuleError, match="1603"):
        await bench.apply("package", packages=[package])
    for build in (b"broken", b"first"):
        file.write_bytes(build)
        assert (await bench.check("package", packages=[package])).needs_change
