"""The expensive tests of ``../test_new_shells.py``."""

from tests.e2e.ssh.test_new_shells import join_and_use_a_group, playbook
from tests.e2e.ssh.test_new_shells import pytestmark as pytestmark
from tests.support.become_fixtures import BecomeSandbox


def test_a_local_account_can_use_its_new_group(folder):
    sandbox = BecomeSandbox(folder, "free")
    sandbox.write(playbook(join_and_use_a_group("plain", folder)))
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert (folder / "films/day").is_dir(), outcome


def test_the_old_local_shell_goes_on_if_sudo_refuses(folder):
    sandbox = BecomeSandbox(folder, "plain")
    sandbox.rule("%films ALL=(ALL) NOPASSWD: ALL\nDefaults !authenticate")
    with (folder / "etc/group").open("a") as groups:
        groups.write("films:x:47100:plain\n")
    (folder / "etc/sudo.conf").write_text("Set group_source dynamic\n")
    leave = {"user": {"name": "plain", "groups": ["video"], "only_groups": True}}
    leave["ignore_warnings"] = ["login_key_removed"]  # losing sudo is the point of this test
    sandbox.write(
        playbook(
            [{"directory": {"path": f"{folder}/a"}}, leave, {"directory": {"path": f"{folder}/b"}}]
        )
    )
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert (folder / "b").is_dir(), outcome
