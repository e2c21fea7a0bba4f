"""The expensive tests of ``../test_machine_lock.py``."""

from xml.etree import ElementTree

from tests.e2e.state.test_machine_lock import NOTICE, ending
from tests.e2e.state.test_machine_lock import office as office


def test_a_junit_report_has_each_task_once(office):
    ben = office.start(office.ben, "--output", "junit", until="before", events=False)
    office.ana.apply("-t", "a")
    office.let_go("ben-before")
    assert ben.finish() == 0
    assert len(ElementTree.fromstring("".join(ben.printed)).findall(".//testcase")) == 5


def test_an_overlap_does_not_keep_an_emergency_notice_from_the_others(office):
    ana = office.start(office.ana, "-t", "b", *NOTICE, "--concurrency", "1", until="between")
    office.ben.apply("-t", "a", "--if-busy", "go")
    office.let_go("ana-between")
    assert (ending(ana), office.files("b")) == ((1, "overlapped"), ["ana", "ana"])
