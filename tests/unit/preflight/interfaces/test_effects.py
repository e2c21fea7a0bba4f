"""The rule for overlap, and the index that applies it."""

import os
import shutil
from itertools import product, starmap
from random import Random

import pytest

from preflight.interfaces.effects import EffectIndex, Effects, Touch, on_path, overlaps, undoes
from preflight.interfaces.resources import path_resource
from preflight.module_support.paths.inspection import PathState
from preflight.run.inputs.path_marks import marks_left, marks_watched


@pytest.mark.parametrize(
    ("verb", "changed", "later", "expected"),
    [
        ("writes", "/srv/a", "/srv/./a/", True),
        ("writes", "/srv/a", "/srv", True),
        ("writes", "/srv", "/srv/a", False),
        ("deletes", "/srv", "/srv/a", True),
        ("edits", "/srv/a", "/srv/ab", False),
        ("edits", "C:\\Exhibit", "c:/exhibit/A", True),
    ],
)
def test_overlap(verb, changed, later, expected):
    assert overlaps(*on_path(verb, changed), *on_path("reads", later)) is expected


@pytest.mark.parametrize("seed", range(20))
def test_index_leads_to_every_overlapping_change_and_finds_no_other(seed):
    random, index, touches, reachable = Random(seed), EffectIndex(), [], []
    for key in range(30):
        path = "/" + "/".join(random.choices("ab", k=random.randint(1, 3)))
        (touch,) = on_path(random.choice(["reads", "writes", "edits", "deletes"]), path)
        found = index.overlapping(Effects((touch,)))
        expected = {
            earlier
            for earlier, change in enumerate(touches)
            if change.is_change and overlaps(change, touch)
        }
        reachable.append(found.union(*(reachable[earlier] for earlier in found)))
        assert found <= expected <= reachable[key]
        index.add(key, Effects((touch,)))
        touches.append(touch)


def random_path(random, longest=3):
    return "/".join(random.choices("ab", k=random.randint(1, longest)))


def perform(verb, path, random):
    """Do to a real folder what the verb allows. Its mode stands for its own content."""
    if verb in ("deletes", "replaces"):
        shutil.rmtree(path, ignore_errors=True)
    if verb == "deletes":
        return
    path.mkdir(parents=True, exist_ok=True)
    path.chmod(0o700)
    if verb == "edits":
        shutil.rmtree(path / random_path(random, 1), ignore_errors=True)
    if verb in ("edits", "replaces"):
        (path / random_path(random, 2)).mkdir(parents=True, exist_ok=True)


def listing(path):
    return {folder: os.stat(folder).st_mode for folder, _, _ in os.walk(path)}


def relation(changed, other):
    if changed == other:
        return "same"
    if changed.is_relative_to(other):
        return "inside"
    return "above" if other.is_relative_to(changed) else "apart"


@pytest.mark.parametrize("verb", ["writes", "edits", "replaces", "deletes"])
def test_the_file_system_agrees_with_the_rules(verb, tmp_path):
    """The rules predict every real effect, and each kind of prediction comes true sometimes."""
    random, predicted, observed = Random(verb), set(), set()
    for trial in range(60):
        root = tmp_path / str(trial)
        for _ in range(2):
            (root / random_path(random)).mkdir(parents=True, exist_ok=True)
        others = [root / name for name in ("a", "b", "a/a", "a/b", "b/a", "a/a/a")]
        before = {other: listing(other) for other in others}
        changed = root / random_path(random, 2)
        perform(verb, changed, random)
        (change,) = on_path(verb, str(changed))
        for other in others:
            then, now = before[other], listing(other)
            outcomes = {
                (overlaps, "reads"): now != then,
                (undoes, "reads"): now != then,
                (undoes, "writes"): bool(then and not now),
                (undoes, "deletes"): bool(now and not then),
            }
            for (rule, other_verb), has_happened in outcomes.items():
                case = rule.__name__, other_verb, relation(changed, other)
                is_predicted = rule(change, *on_path(other_verb, str(other)))
                assert is_predicted or not has_happened, (case, changed, other)
                if is_predicted:
                    predicted.add(case)
                if has_happened:
                    observed.add(case)
    assert observed == predicted


def test_marks_tell_the_status_exactly_what_the_rule_says():
    paths = ["/a", "/a/b", "/a/b/c", "/a/bc", "C:\\A", "c:/a/B"]
    changes = product(["writes", "replaces", "deletes"], paths)
    tasks = product(["reads", "tests", "writes", "replaces", "deletes"], paths)
    for change, earlier in product(starmap(on_path, changes), starmap(on_path, tasks)):
        is_seen = set(marks_left(Effects(change))) & set(marks_watched(Effects(earlier)))
        assert bool(is_seen) is undoes(*change, *earlier), (change, earlier)


@pytest.mark.parametrize(("path", "expected"), [("/etc/environment", True), ("/etc/motd", False)])
def test_a_new_environment_file_outdates_shells_and_every_check(path, expected):
    created, later = (
        PathState(real_path=each, resources=(path_resource(each),)).footprint_of_creation
        for each in (path, "/srv/films")
    )
    assert overlaps(created, later) is expected
    assert Effects(on_path("writes", path)).outdates_shells is expected


@pytest.mark.parametrize("verb", ["reads", "tests", "writes", "edits", "replaces", "deletes"])
def test_only_a_task_that_replaces_or_deletes_a_path_may_delete_files(verb):
    on_folder = Touch(verb, path_resource("/films"), "/films")
    effects = Effects(touches=(on_folder, on_folder._replace(path="")))
    assert effects.deletions == ([on_folder] if verb in ("replaces", "deletes") else [])
