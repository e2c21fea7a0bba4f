"""The text output explains results whose codes and errors would mislead by themselves."""

from tests.support.site import Site, sh


def test_waiting_task_does_not_advise_what_an_earlier_task_does(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("mkdir app"), sh("true", working_dir="app", unless=["false"]))
    output = site.run("check", "site.yml")
    assert "earlier changes are applied. Without them: " in output
    assert "create it first" not in output
