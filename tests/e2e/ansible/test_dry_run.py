"""What a dry run of the plugin ``ansible`` says, and that it changes nothing."""

WRITE = {"name": "Page", "copy": {"dest": "THERE/page", "content": "private words\n"}}


def check(site, *flags, code=0):
    (task,) = site.results("check", *flags, code=code)
    return task


def test_a_dry_run_hides_content_and_stops_before_a_task_that_would_write(site):
    reads = {"raw": "echo > THERE/read", "check_mode": False, "changed_when": False}
    writes = {"name": "Forced", "raw": "echo > THERE/written", "check_mode": False}
    site.hidden_role(WRITE, reads, {**writes, "when": False}, {**writes, "ignore_errors": True})
    task = check(site)
    assert site.made() == {"read": "\n"}
    assert "1 would change" in task["message"]
    assert "the dry run stops at web : Forced" in task["message"]
    assert "private words" not in str(site.events)
