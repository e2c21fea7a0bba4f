"""Notes keep these digests. If a release changes one, its upgrade releases held changes."""

import subprocess

import pytest
from msgspec.structs import replace

from preflight.engine.change_digests import ChangeDigests
from preflight.engine.preparation import prepare
from preflight.plugins.discovery import DiscoveredPlugin, PluginSearch
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.request import Request
from preflight.run.inputs.plugin_logins import logins_of_run
from tests.support.site import Site

pytestmark = pytest.mark.tier("ci")

PLUGIN = "preflight-plugin-cms"
SETTINGS, FILMS = "show/write-the-settings", "show/copy-media-folder"
APP = {"name": "quiz", "username": "kiosk", "command": "quiz", "build": "dist"}


async def digest_of(site):
    prepared = prepare(Request(playbook=site.folder / "site.yml"))
    digests = ChangeDigests(prepared, BuiltinSteps.of(prepared.playbook.tasks))
    (plan,) = prepared.plans
    return await digests.to_store(plan, digests.with_file_readers(plan, frozenset({"show/gone"})))


@pytest.mark.parametrize(
    ("action", "inputs", "stored"),
    [
        ("linux-kiosk", {"site_folder": "dist"}, "call:eaad6cd69d48a04a"),
        ("linux-app", APP, "call:2656171b0d92433c"),
    ],
)
async def test_builtin_action_counts_by_its_call_and_files(tmp_path, action, inputs, stored):
    site = Site(tmp_path)
    site.write("dist/index.html", "page")
    site.write("dist/quiz", "bad")
    site.playbook({"name": "Show", "uses": f"preflight/{action}", "with": inputs}, become=True)
    held = await digest_of(site)
    site.write("dist/quiz", "fixed")
    assert await digest_of(site) != held
    assert held == stored


class Change:
    """Today's playbook, as a new run sees it. The plugin ``cms`` declares ``file`` as a path."""

    def __init__(self, site, *, builds=("linux-amd64",), run_began_at=float("inf")):
        prepared = prepare(
            Request(
                playbook=site.folder / "site.yml",
                plugins=PluginSearch(extra=[site.folder / "plugins"]),
            )
        )
        (self.plan,) = prepared.plans
        own, *others = (
            DiscoveredPlugin(name="cms", path=site.folder / build / PLUGIN, source="")
            for build in builds
        )
        plugin = replace(
            own,
            builds=(*others,),
            folder=site.folder,
            config_paths=("file",),
            run_began_at=run_began_at,
        )
        prepared = replace(prepared, discovery=replace(prepared.discovery, plugins=[plugin]))
        self.digests = ChangeDigests(prepared, BuiltinSteps.of(prepared.playbook.tasks))

    def halted(self, *tasks):
        return self.digests.with_file_readers(self.plan, frozenset(tasks))

    async def digest(self, *tasks):
        return await self.digests.to_store(self.plan, self.halted(*tasks))

    async def is_held(self, digest, *tasks):
        return await self.digests.matches(digest, self.plan, self.halted(*tasks))


@pytest.fixture
def kiosk(tmp_path):
    site = Site(tmp_path)
    site.write("films/a.mp4", "first cut")
    site.write("motd", "welcome")
    site.playbook(
        {"name": "Show", "uses": "preflight/linux-kiosk", "with": {"media_folder": "films"}},
        {"name": "Motd", "file": {"src": "motd", "dest": "/etc/motd"}},
        become=True,
    )
    return site


async def test_new_film_releases_a_held_film_but_no_held_setting(kiosk):
    change = Change(kiosk)
    assert change.halted(SETTINGS, "motd") == {SETTINGS, "motd"}
    setting, film = await change.digest(SETTINGS), await change.digest(FILMS)
    kiosk.write("films/a.mp4", "second cut")
    change = Change(kiosk)
    assert await change.is_held(setting, SETTINGS)
    assert not await change.is_held(film, FILMS)


async def test_builtin_action_counts_alike_whichever_steps_halted(kiosk):
    change = Change(kiosk)
    held = await change.digest(SETTINGS, "motd")
    assert await change.is_held(held, "show/write-the-scripts", "motd")
    kiosk.write("motd", "fixed")
    assert not await Change(kiosk).is_held(held, SETTINGS, "motd")


async def test_users_own_task_has_the_digest_that_older_releases_read(kiosk):
    assert await Change(kiosk).digest("motd") == "f55cff41c4e408ae"


def test_only_an_older_digest_of_a_builtin_action_depends_on_the_release(kiosk):
    depends, tasks = Change(kiosk).digests.depends_on_release, frozenset({SETTINGS, "motd"})
    assert depends("0123", tasks)
    assert not depends("call:0123", tasks)
    assert not depends("", tasks)
    assert not depends("0123", frozenset({"motd"}))


async def test_digest_of_the_steps_as_before_0_13_matches_while_they_are_the_same(kiosk):
    change, tasks = Change(kiosk), frozenset({SETTINGS})
    without_calls = ChangeDigests(
        prepare(Request(playbook=kiosk.folder / "site.yml")), BuiltinSteps()
    )
    old = await without_calls.to_store(change.plan, tasks)
    assert await change.is_held(old, SETTINGS)
    assert not await change.is_held(old, "show/write-the-scripts")


@pytest.fixture
def cms(tmp_path):
    site = Site(tmp_path)
    for folder in "plugins", "linux-amd64", "darwin-arm64":
        site.write(f"{folder}/{PLUGIN}", f"#!/bin/sh\n# {folder}").chmod(0o755)
    site.write("config", "first")
    site.write("films/a.mp4", "")
    site.playbook(
        {"name": "Feed", "module": "cms", "params": {}},
        {"name": "Films", "sync": {"src": "films", "dest": "/srv/films"}},
        plugins={"cms": {"config": {"file": "config"}}},
    )
    return site


async def test_edited_config_releases_a_change_unless_the_plugin_writes_that_file(cms):
    read = await Change(cms).digest("feed", "films")
    written = await Change(cms, run_began_at=0).digest("feed", "films")
    cms.write("config", "second")
    assert not await Change(cms).is_held(read, "feed", "films")
    assert await Change(cms).is_held(written, "feed", "films")


async def test_new_login_releases_nothing_and_the_digest_of_0_11_still_matches(cms):
    with_login = await Change(cms).digest("feed")
    subprocess.run(["git", "init", "-q", "--template=", cms.folder], check=True)
    cms.write(".gitignore", "config")
    logins_of_run.cache_clear()
    assert await Change(cms).is_held(with_login, "feed")
    held = await Change(cms).digest("feed")
    cms.write("config", "second")
    assert await Change(cms).is_held(held, "feed")


async def test_finders_files_count_only_in_a_digest_from_before_0_11(cms):
    held = await Change(cms).digest("films")
    cms.write("films/.DS_Store", "")
    assert await Change(cms).is_held(held, "films")
    old = await Change(cms, run_began_at=0).digest("feed", "films")  # stored in that form
    assert await Change(cms).is_held(old, "feed", "films")
    (cms.folder / "films/.DS_Store").unlink()
    assert not await Change(cms).is_held(old, "feed", "films")


async def test_change_is_held_on_every_platform_until_any_build_is_edited(cms):
    builds = ["linux-amd64", "darwin-arm64"]
    held, before_0_13 = (
        await Change(cms, builds=builds).digest("feed"),
        await Change(cms).digest("feed"),
    )
    assert await Change(cms, builds=builds[::-1]).is_held(held, "feed")
    assert await Change(cms, builds=builds).is_held(before_0_13, "feed")
    cms.write(f"darwin-arm64/{PLUGIN}", "fixed")
    assert not await Change(cms, builds=builds).is_held(held, "feed")


async def test_only_the_edit_of_a_halted_action_releases_the_change(tmp_path):
    site = Site(tmp_path)
    site.playbook(
        *(
            {
                "name": name,
                "uses": "preflight/linux-app",
                "with": {"name": name, "username": "kiosk", "command": f"old-{name}"},
            }
            for name in ("map", "quiz")
        ),
        become=True,
    )
    change = Change(site)
    quiz, both = await change.digest("quiz/gone"), await change.digest("map/gone", "quiz/gone")
    site.edit("site.yml", "old-map", "new-map")
    change = Change(site)
    assert await change.is_held(quiz, "quiz/gone")
    assert not await change.is_held(both, "map/gone", "quiz/gone")


@pytest.mark.parametrize("inputs", ['"films", "state": "absent"', '"missing"'])
def test_step_reads_no_files_if_it_is_skipped_or_they_are_missing(kiosk, inputs):
    kiosk.edit("site.yml", '"films"', inputs)
    assert Change(kiosk).halted(FILMS) == {FILMS}
