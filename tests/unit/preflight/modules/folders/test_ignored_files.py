"""The rules for films that Git ignores. Git and both records are real; the folders are listings."""

import hashlib
import os
import subprocess
from pathlib import Path

import msgspec
import pytest
from msgspec.structs import replace

from preflight.interfaces.effects import CONTENT, Claim, Effects, Planned, on_path
from preflight.interfaces.transfers import Transfers
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.folders import ignored_files
from preflight.modules.folders.comparison import compare
from preflight.modules.folders.ignored_files import IgnoredFiles
from preflight.notes.folders import (
    REMOVED,
    UNKNOWN,
    FileHistory,
    FolderNote,
    Group,
    Keys,
    Latest,
    name_key,
    note_key,
    read_folder_note,
    version_of,
    write_folder_note,
)
from preflight.notes.storage import write_file
from preflight.project.playbook.model import TaskSpec
from preflight.sources.sync_memory import BUNDLED_ORIGIN, Origin, SyncedFolder, SyncMemory
from preflight.transfers.goal import Goal, Item
from preflight.transfers.tree import Entry, Tree
from preflight.warnings.policy import WarningPolicy
from tests.support.folders import write_tree
from tests.support.modules import workbench

THEIRS = FileHistory("v1", "colleague")
DOUBTFUL = FileHistory(is_doubtful=True)


def tree(root, names):
    """List names such as ``a.mp4``, which has the version v1, ``a.mp4=v2`` or ``folder/``."""
    entries = {}
    for word in names.split():
        name, _, version = word.partition("=")
        file = Entry(kind="file", size=1, sha256=version or "v1")
        entries[name.rstrip("/")] = Entry(kind="directory") if name.endswith("/") else file
    return Tree(root=str(root), entries=entries)


class Checkout:
    """A checkout that ignores ``*.mp4``, and has made ``older_version`` an error."""

    def __init__(self, bench):
        self.bench, self.folder = bench, bench.folder / "checkout"
        self.source, self.dest = self.folder / "films", str(bench.folder / "player")
        write_tree(self.folder, {".gitignore": b"*.mp4", "films/list": b""})
        subprocess.run(["git", "init", "-q", "--template=", self.folder], check=True)
        self.memory, self.said = SyncMemory(self.folder), {}
        bench.change_context(transfers=Transfers(memory=self.memory), emit=self._hear)
        self.ctx = bench.ctx
        self.ctx.run.warning_gate.policy = WarningPolicy({"older_version": "error"})

    def _hear(self, event):
        self.said[event.code] = event.summary

    @property
    def id(self):
        return self.memory.checkout_id(create=True)

    @property
    def synced(self):
        return self.memory.load("here", self.dest)

    def ignore(self, *rules):
        (self.folder / ".gitignore").write_text("\n".join(rules))

    def leave_git(self):
        (self.folder / ".git").rename(self.folder / "former")

    def break_git(self):
        (self.folder / ".git/config").write_text("[")

    def bundle(self, ignored):
        self.leave_git()
        origin = Origin(checkout="stager", ignored=ignored)
        (self.source / BUNDLED_ORIGIN).write_bytes(msgspec.json.encode(origin))

    def remember(self, *names, **fields):
        synced = SyncedFolder(applied=dict.fromkeys(names, "v1"), has_note=True)
        self.memory.save("here", self.dest, replace(synced, **fields))

    async def find_note(self, histories, **fields):
        keyed = {note_key(name): history for name, history in histories.items()}
        note = FolderNote(histories=keyed, **{"is_complete": True} | fields)
        assert await write_folder_note(self.ctx.target, self.dest, note)

    async def note(self):
        return await read_folder_note(self.ctx.target, self.dest)

    async def history(self, name):
        return (await self.note()).histories.get(note_key(name))

    async def check(self, source, dest, naming="posix", **options):
        """Return the files that a ``sync`` with ``delete`` must leave alone."""
        source, self.before = tree(self.source, source), tree(self.dest, dest)
        self.before.naming = naming
        items = {name: Item(entry, name) for name, entry in source.entries.items()}
        goal = Goal(
            self.dest,
            lambda _: dict(items),
            (),
            (),
            delete=True,
            app=None,
            build="",
            origin="films",
        )
        self.bench.target.reset_counts()
        self.guard = IgnoredFiles(goal._replace(**options), source, self.before, self.ctx)
        await self.guard.recall(self.ctx)
        self.goal = goal._replace(kept=await self.guard.find_kept(self.ctx), **options)
        return self.goal.kept

    async def compared(self, dest):
        return await compare(self.goal, dest, Permissions(), None, self.ctx)

    async def begin(self, source, dest, **options):
        """Go as far as an apply whose upload fails."""
        await self.check(source, dest, **options)
        await self.guard.announce(await self.compared(self.before), self.ctx)

    async def apply(self, source, dest, after=None, **options):
        """Call the guard as ``sync`` does. By default, the folder ends like the source."""
        after = source if after is None else after
        await (self.check if after == dest else self.begin)(source, dest, **options)
        await self.guard.record(await self.compared(tree(self.dest, after)), self.ctx)

    @property
    def round_trips(self):
        return self.bench.target.exec_count


@pytest.fixture
async def mine(tmp_path):
    async with workbench(tmp_path) as bench:
        yield Checkout(bench)


async def test_delete_spares_only_the_versions_that_others_have_applied(mine):
    mine.remember("mine.mp4", "recut.mp4")
    histories = dict.fromkeys(["mine.mp4", "recut.mp4", "theirs.mp4"], THEIRS)
    await mine.find_note(histories | {"bundled.mp4": FileHistory("v1", mine.id)})
    kept = await mine.check("list", "mine.mp4 recut.mp4=v2 theirs.mp4 bundled.mp4 old.html")
    assert kept == {"recut.mp4", "theirs.mp4"}
    assert list(mine.said) == ["ignored_files_kept"]
    assert mine.said["ignored_files_kept"].endswith("another checkout has applied them")


async def test_check_of_a_new_clone_owns_nothing_and_gives_it_no_name(mine):
    await mine.find_note({"a.mp4": FileHistory("v1", "")})
    assert await mine.check("new.mp4", "a.mp4") == {"a.mp4"}
    assert mine.memory.checkout_id(create=False) == ""


@pytest.mark.parametrize(
    ("dest", "options"),
    [
        ("a.mp4", {"delete": False}),
        ("a.mp4", {"exclude": ["a.mp4"]}),
        ("a.mp4/ Thumbs.db", {}),
        ("list ._list", {"skips_finder_files": True}),
    ],
)
async def test_note_is_not_read_if_no_content_would_be_deleted(mine, dest, options):
    assert await mine.check("list", dest, **options) == set()
    assert mine.round_trips == 0


async def test_review_from_before_the_guards_is_applied_as_approved(mine):
    mine.ctx.transfers.has_old_review = True
    assert await mine.check("list", "a.mp4") == set()


async def test_without_a_note_any_ignored_file_may_be_a_film(mine):
    await mine.apply("list", "list a.mp4 old.html", after="list a.mp4")
    assert mine.goal.kept == {"a.mp4"}
    assert "may have applied it" in mine.said["ignored_files_kept"]
    assert (await mine.note()).histories == {note_key("a.mp4"): DOUBTFUL}
    assert mine.memory.checkout_id(create=False) == ""


async def test_film_of_a_colleague_stays_even_if_only_they_ignore_it(mine):
    await mine.find_note({"a.mov": THEIRS})
    assert await mine.check("list", "a.mov") == {"a.mov"}


async def test_error_of_git_deletes_nothing_and_settles_no_doubt(mine):
    mine.break_git()
    await mine.apply("list", "list old.html", after="list old.html")
    assert mine.goal.kept == {"old.html"}
    assert "Git could not say" in mine.said["ignored_files_kept"]
    assert (await mine.history("list")).is_doubtful


@pytest.mark.parametrize(("is_complete", "kept"), [(True, {"a.mp4", "b.mp4"}), (False, {"b.mp4"})])
async def test_bundle_spares_a_doubtful_file_only_by_a_complete_note(mine, is_complete, kept):
    mine.bundle(frozenset())
    await mine.find_note({"a.mp4": DOUBTFUL, "b.mp4": THEIRS}, is_complete=is_complete)
    assert await mine.check("list", "a.mp4 b.mp4 log") == kept


async def test_bundle_acts_as_the_checkout_that_staged_it(mine):
    mine.bundle(frozenset({"a.mp4"}))
    await mine.find_note({"old.mp4": FileHistory("v1", "stager")})
    await mine.apply("a.mp4", "a.mp4")
    assert await mine.history("a.mp4") == FileHistory("v1", "stager")
    assert await mine.check("list", "old.mp4") == set()


@pytest.mark.parametrize(
    ("ignored", "kept"),
    [(["folder_emptied"], {"a.mp4"}), (["folder_emptied", "others_files_deleted"], set())],
)
async def test_it_takes_both_flags_to_delete_everybodys_films(mine, ignored, kept):
    mine.ctx.run.warning_gate.policy = WarningPolicy().ignoring(ignored)
    assert await mine.check("list", "a.mp4") == kept


@pytest.mark.parametrize(
    ("theirs", "app", "set_aside"),
    [("a.mp4", None, {"stick.mp4"}), ("", None, set()), ("a.mp4", "quiz", set())],
)
async def test_unknown_film_is_set_aside_if_a_colleagues_is_lacking_too(
    mine, theirs, app, set_aside
):
    await mine.find_note({"a.mp4": THEIRS})
    assert await mine.check("list", f"{theirs} stick.mp4 old.html", app=app) == set(theirs.split())
    assert mine.guard.set_aside == set_aside


async def test_film_that_cannot_be_set_aside_stays(mine):
    await mine.find_note({"a.mp4": THEIRS})
    await mine.check("list", "a.mp4 stick.mp4")
    mine.before.entries["stick.mp4"].size = 2**62
    assert await mine.guard.find_kept(mine.ctx) == {"a.mp4", "stick.mp4"}


async def test_film_that_now_belongs_in_lfs_is_set_aside_unless_it_is_still_ignored(mine):
    (mine.folder / ".gitattributes").write_text("a.* filter=lfs")
    await mine.find_note({"a.mov": THEIRS, "a.mp4": THEIRS})
    assert await mine.check("list", "a.mov a.mp4 stick.mp4") == {"a.mp4"}
    assert mine.guard.set_aside == {"a.mov", "stick.mp4"}


@pytest.mark.parametrize(
    ("source", "is_single", "warns"),
    [
        ("list", False, True),
        ("list Thumbs.db", False, True),
        ("list .gitkeep", False, False),
        ("list b.mp4", False, False),
        (".gitkeep", False, False),
        ("list", True, False),
    ],
)
async def test_losing_the_last_film_beside_a_playlist_warns(mine, source, is_single, warns):
    mine.ignore("/films/*", "!/films/list")
    mine.remember("a.mp4")
    await mine.find_note({"a.mp4": replace(THEIRS, is_single=is_single)})
    await mine.check(source, "a.mp4")
    assert ("folder_emptied" in mine.said) is warns


@pytest.mark.parametrize(
    ("source", "dest", "own"),
    [(".gitkeep", "a b", "a b"), (".gitkeep", "a b stranger", ""), ("a", "a b", "")],
)
async def test_files_outside_git_are_ours_while_the_folder_is_as_we_left_it(
    mine, source, dest, own
):
    mine.leave_git()
    await mine.apply("a b", "a b")
    await mine.check(source, dest)
    assert await mine.guard.own_files(mine.ctx) == set(own.split())


async def test_versions_that_a_colleague_replaced_or_removed_are_held_back(mine):
    replaced, removed = THEIRS.then("v2", "colleague"), THEIRS.then(REMOVED, "colleague")
    await mine.find_note({"a.mp4": replaced, "b.mp4": removed, "c.mp4": replaced, "list": replaced})
    warnings = []
    mine.ctx = replace(mine.ctx, on_warning=warnings.append)
    folders = "a.mp4 b.mp4 c.mp4=v3 new.mp4 list", "a.mp4=v2 c.mp4=v2 list=v2"
    assert await mine.check(*folders) == {"a.mp4", "b.mp4"}
    assert "a version of a.mp4 that another checkout has replaced" in warnings[0].text
    assert "b.mp4, which another checkout has removed" in warnings[1].text
    mine.ctx.run.warning_gate.policy = WarningPolicy({"older_version": "warn"})
    assert await mine.check(*folders) == set()


async def test_apply_notes_uploads_and_removals(mine):
    await mine.apply("list a.mp4 b.mp4", "")
    assert mine.synced.applied == {"a.mp4": "v1", "b.mp4": "v1"}
    await mine.apply("list a.mp4=v2", "list a.mp4 b.mp4 log")
    assert mine.synced.applied == {"a.mp4": "v2"}
    assert (await mine.note()).histories == {
        note_key("a.mp4"): FileHistory("v2", mine.id, ("v1",)),
        note_key("b.mp4"): FileHistory(REMOVED, mine.id, ("v1",)),
    }
    assert mine.said == {}


@pytest.mark.parametrize("memory", [{"applied": {}}, {"has_note": False}])
@pytest.mark.parametrize("step", [Checkout.begin, Checkout.apply])
async def test_apply_counts_even_if_it_changes_no_film(mine, memory, step):
    mine.remember("a.mp4", **memory)
    await mine.find_note({})
    await step(mine, "a.mp4", "a.mp4")
    assert (await mine.note()).histories == {note_key("a.mp4"): FileHistory("v1", mine.id)}
    assert mine.synced.has_note


async def test_films_are_noted_before_an_upload_that_may_fail(mine):
    mine.remember()
    await mine.find_note({"known.mp4": THEIRS, "back.mp4": FileHistory(REMOVED)})
    source = "list new.mp4 back.mp4 known.mp4=v2 unnoted.mp4=v2 folder.mp4"
    await mine.begin(source, "known.mp4 unnoted.mp4 folder.mp4/")
    for name in "new.mp4", "back.mp4", "folder.mp4":
        assert await mine.history(name) == FileHistory(UNKNOWN)
    assert await mine.history("unnoted.mp4") == FileHistory("v1")
    assert await mine.history("known.mp4") == THEIRS
    assert await mine.history("list") is None


@pytest.mark.parametrize("films", ["", "a.mp4"])
async def test_note_is_left_alone_if_source_folder_and_memory_agree(mine, films):
    mine.remember(*films.split())
    await mine.apply(f"list=v2 {films}", f"list {films}")
    assert mine.round_trips == 0


async def test_source_without_films_starts_a_note_with_its_first_change(mine):
    await mine.apply("list", "list")
    assert mine.round_trips == 0
    await mine.apply("list=v2", "list")
    assert mine.round_trips == 2  # one read and one write
    assert (await mine.note()).is_complete


async def test_source_outside_git_notes_nothing_and_forgets_nothing(mine):
    mine.leave_git()
    mine.remember("a.mp4", has_note=False)
    await mine.apply("list a.mp4", "a.mp4 log")
    assert await mine.note() == FolderNote()
    assert mine.synced.applied == {"a.mp4": "v1"}


async def test_checkout_forgets_a_film_only_when_a_colleague_has_replaced_it(mine):
    mine.remember("a.mp4", "b.mp4")
    dest = "a.mp4 b.mp4=v2 log"
    await mine.apply("", dest, after=dest, exclude=["a.mp4", "log"])
    assert mine.synced.applied == {"a.mp4": "v1"}


async def test_note_drops_the_files_that_git_has_taken_over(mine):
    mine.remember("mine")
    await mine.find_note(dict.fromkeys(["mine", "added", "replaced", "untouched"], THEIRS))
    await mine.apply("mine added replaced=v2 untouched", "mine replaced untouched")
    assert (await mine.note()).histories == {note_key("untouched"): THEIRS}
    assert mine.synced.applied == {}


async def test_completed_note_keeps_the_owners_where_0_7_reads_them(mine):
    group = Group(("builder",), Keys.of(map(name_key, ["a.mp4", "b.mp4"])))
    await mine.find_note({"b.mp4": THEIRS}, is_complete=False, groups=[group])
    await mine.begin("list", "a.mp4 b.mp4 c.mp4")
    assert await mine.history("a.mp4") == replace(DOUBTFUL, checkout="builder")
    assert (await mine.history("b.mp4"), await mine.history("c.mp4")) == (THEIRS, DOUBTFUL)


def block_notes():
    notes = Path(os.environ["XDG_STATE_HOME"], "preflight-tui/notes")
    notes.rename(notes.with_name("moved"))
    notes.touch()


@pytest.mark.parametrize("is_complete", [True, False])
async def test_failed_write_warns_if_others_would_trust_the_old_note(mine, is_complete):
    mine.remember()
    await mine.find_note({}, is_complete=is_complete)
    await mine.check("a.mp4", "")
    block_notes()
    await mine.guard.announce(await mine.compared(mine.before), mine.ctx)
    assert ("state_not_kept" in mine.said) is is_complete
    assert not mine.synced.has_note


@pytest.mark.parametrize("of_file_tasks", [[], ["single.mp4"]])
async def test_first_sync_adopts_the_films_that_0_6_uploaded_from_here(
    mine, monkeypatch, of_file_tasks
):
    known = dict.fromkeys(("a.mp4", "gone.mp4", "list"), ("", "v1")) | {"theirs.mp4": ("", "v2")}
    monkeypatch.setattr(ignored_files, "digests_known_since", lambda *_: known)
    monkeypatch.setattr(ignored_files.DIGESTS, "last_stored", lambda _: "v1")
    if of_file_tasks:
        mine.remember(*of_file_tasks, is_synced=False)
    await mine.check("list a.mp4", "")
    assert set(mine.synced.applied) == {"a.mp4", "gone.mp4", *of_file_tasks}
    assert mine.synced.is_synced


@pytest.mark.parametrize("is_bundle", [False, True])
async def test_wholly_ignored_folder_is_mirrored_and_noted_as_one(mine, is_bundle):
    mine.ignore("films/")
    if is_bundle:
        mine.bundle(None)
    await mine.find_note({"old.js": THEIRS})
    mine.ctx.run.warning_gate.policy = WarningPolicy({"others_files_deleted": "warn"})
    await mine.apply("new.js", "old.js")
    assert list(mine.said) == ["others_files_deleted"]
    assert (await mine.note()).latest.checkout == ("stager" if is_bundle else mine.id)
    await mine.apply("new.js", "new.js")
    assert mine.round_trips == 0


async def test_failed_write_warns_for_a_wholly_ignored_folder_too(mine):
    mine.ignore("films/")
    await mine.apply("a", "")
    await mine.begin("b", "a")
    block_notes()
    await mine.guard.record(await mine.compared(tree(mine.dest, "b")), mine.ctx)
    assert "state_not_kept" in mine.said


@pytest.mark.parametrize(
    ("rule", "build", "is_held"),
    [("films/", "dist", True), ("*.js", "dist", True), ("", "dist", False), ("films/", "", False)],
)
async def test_stale_build_is_held_back_whole_if_git_ignores_any_of_it(mine, rule, build, is_held):
    mine.ignore(rule)
    await mine.apply("app.js", "", build=build, delete=False)
    await mine.find_note({}, latest=Latest("colleague", "newer"))
    assert await mine.check("app.js", "app.js=v2", build=build, delete=False) == set()
    same, missing = tree(mine.dest, "app.js"), Tree(root=mine.dest, exists=False)
    for dest, expected in (same, False), (missing, False), (mine.before, is_held):
        assert await mine.guard.holds_back_build(await mine.compared(dest), mine.ctx) is expected


async def test_own_build_is_not_held_back(mine):
    mine.ignore("films/")
    await mine.check("app.js", "app.js=v2", build="dist", delete=False)
    assert not await mine.guard.holds_back_build(await mine.compared(mine.before), mine.ctx)


async def test_files_that_a_later_task_writes_are_neither_older_nor_surplus(mine):
    def task(key, **effects):
        spec = TaskSpec(key=key, name=key, module="file", params={})
        return Effects(task=Planned(spec, lambda _: True, Path("site.yml"), {}), **effects)

    writes = (*on_path("writes", f"{mine.dest}/a.mp4"), *on_path("writes", f"{mine.dest}/b.mp4"))
    content = Claim(("path",), CONTENT, [("content", "v2")])
    later = task("later", touches=writes, owns_file=True, claims=(content,))
    run = replace(mine.ctx.run, planned_effects=lambda: [task(mine.ctx.task), later])
    mine.ctx = replace(mine.ctx, run=run)
    await mine.find_note({"a.mp4": THEIRS.then("v2", "colleague"), "b.mp4": THEIRS})
    assert await mine.check("a.mp4", "a.mp4=v2 b.mp4") == set()


async def test_file_that_the_player_wrote_stays_out_of_a_complete_note(mine):
    await mine.find_note({})
    await mine.begin("a.mp4", "cache.mp4", delete=False)
    assert await mine.history("cache.mp4") is None


async def test_removal_names_a_checkout_that_had_no_name_yet(mine):
    mine.remember("a.mp4")
    await mine.apply("list", "list a.mp4")
    assert (await mine.history("a.mp4")).checkout == mine.id


async def test_own_film_is_recognised_without_adding_its_digest_to_the_diff(mine):
    write_tree(Path(mine.dest), {"a.mp4": b"cut"})
    mine.remember(applied={"a.mp4": version_of(hashlib.sha256(b"cut").hexdigest())})
    await mine.check("list", "a.mp4")
    mine.before.entries["a.mp4"].sha256 = ""
    assert await mine.guard.find_kept(mine.ctx) == set()
    assert mine.before.entries["a.mp4"].sha256 == ""


async def test_note_of_0_8_is_rewritten_in_the_form_that_0_7_reads(mine):
    stored = b'{"version": 1, "is_complete": true}'
    await write_file(mine.ctx.target, f"folder-{note_key(mine.dest)}.json", stored)
    assert (await mine.note()).needs_rewrite
    await mine.apply("list", "")
    assert await mine.note() == FolderNote(is_complete=True)


async def test_film_is_guarded_in_any_spelling_where_the_disk_ignores_case(mine):
    mine.dest = mine.dest.lower()
    await mine.find_note({"intro.mp4": THEIRS.then(REMOVED, "colleague")})
    assert await mine.check("Intro.mp4", "", naming="fat") == {"Intro.mp4"}
