"""The expensive tests of ``../test_stage_and_apply.py``."""

import os
import sys

from tests.e2e.bundles.test_stage_and_apply import site as site


def test_tags_and_variables_work_as_in_any_run(site):
    site.stage("-t", "lobby")
    argv = "apply", "--bundle", site.lobby, "-t", "lobby"
    assert site.run(*argv, "--tags", "copy").returncode == 0
    assert not (site.out / "words").exists()
    assert site.run(*argv, "-e", "greeting=moin").returncode == 0
    assert (site.out / "words").read_text() == "moin lobby\n"


def test_zipapp_needs_only_python_and_no_network(site):
    site.stage("--with-engine")
    offline = ("unshare", "--net") if os.getuid() == 0 else ("unshare", "--user", "--net")
    bare = *offline, sys._base_executable, "-S", site.stick / "preflight.pyz"
    result = site.run("apply", "-t", "cinema", program=bare)
    assert result.returncode == 0, result.stdout + result.stderr
    assert (site.out / "words").read_text() == "hello cinema\n"
