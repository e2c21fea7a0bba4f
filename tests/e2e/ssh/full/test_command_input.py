"""The expensive tests of ``../test_command_input.py``."""

from tests.e2e.ssh.test_command_input import USE
from tests.e2e.ssh.test_forward import LOCAL, results, statuses, write
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.windows.machine import Machine
from tests.support.windows.targets import windows_sshd


def test_bundle(tmp_path):
    write(tmp_path, LOCAL, USE.replace('"done"', f"'{tmp_path}/done'"), 1)
    assert preflight(tmp_path, "stage", "site.yml").code == 0
    (bundle,) = tmp_path.rglob("*.zip")
    assert preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a").code == 0
    assert (tmp_path / "done").exists()


def test_windows(tmp_path):
    body = """
        script = "[Console]::In.ReadToEnd() + $env:WORD"
        found = handle.run_command(script, stdin="one ", env={"WORD": "'two'"})
        assert found.stdout.strip() == "one 'two'", found
    """
    (tmp_path / "machine").mkdir()
    with windows_sshd(Machine(tmp_path / "machine")) as server:
        write(tmp_path, inventory(server, ["a"]), body, 1)
        assert statuses(found := results(tmp_path)) == ["ok"], found
