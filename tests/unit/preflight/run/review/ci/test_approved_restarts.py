"""An approved ``on_change`` task runs although another checkout has made its change."""

import pytest

from tests.support.reviews import ReviewedSite


@pytest.fixture
def site(tmp_path):
    return ReviewedSite(tmp_path)


def run(script, **keys):
    return {"shell": {"script": script, "working_dir": "{{ root }}"}, **keys}


def page(name="page", **keys):
    return {"file": {"dest": "{{ root }}/" + name, "content": "new"}, "register": "it", **keys}


def restart(word="b", **keys):
    return run(f"test ! -e busy; printf {word} >>log", on_change=["page"], **keys)


async def fail_to_restart(site, **options):
    busy = site.write("busy", "")
    assert (await site.run(**options)).code == 1
    busy.unlink()


PLAIN = {"page": page(), "restart": restart()}


async def test_restart_from_before_the_review_does_not_count_and_a_failed_one_stays_due(site):
    site.playbook(PLAIN)
    await site.run()
    site.write("page", "old")
    review = (await site.check()).approve()
    site.write("page", "new")
    await fail_to_restart(site, review=review)
    assert ((await site.run()).code, site.read("log")) == (0, "bb")
