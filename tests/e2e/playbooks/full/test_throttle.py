"""The expensive tests of ``../test_throttle.py``."""

from tests.e2e.playbooks.test_throttle import pytestmark as pytestmark
from tests.e2e.playbooks.test_throttle import site as site
from tests.support.site import sh


def test_targets_take_turns_even_after_a_failure(site, processes):
    alone = sh("printf '(' >>log; sleep .1; printf ')' >>log; [ {{ target.name }} != a ]")
    together = sh("touch {{ target.name }}; until [ -e b -a -e c ]; do sleep .02; done")
    site.playbook(
        {**alone, "throttle": 1, "barrier": True},
        {**together, "throttle": 2, "background": True},
    )
    site.apply("--processes", processes, code=1)
    assert (site.read("log"), site.read("b"), site.read("c")) == ("()()()", "", "")
