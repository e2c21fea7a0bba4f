"""Every form of the report names the odd machine, and only that one."""

import random
import re

import pytest

from preflight.events import (
    Change,
    MessageFacts,
    Outlook,
    PlannedAction,
    TargetStarted,
    TaskFinished,
)
from preflight.redaction import hidden
from preflight_tui.views.review import review_text
from tests.support.report_forms import FORMS, address_of, as_markdown, as_text, store_of, whole_run

# Names that are ordinary words of the files below, or parts of each other.
AWKWARD = ["a", "k1", "k10", "k100", "lobby", "lobby-2", "5", "6", "url", "srv", "org", "café"]
FLEET = [f"kiosk-{number:03}" for number in range(200)]
FILE_FAULTS = {
    "value": "+volume=99",
    "extra line": "+url=https://staging.example.org/",
    "missing line": "+start=https://example.org/lobby/a",
    "deletion": "films/intro.mp4  removed",
    "deletion with it": "films/intro.mp4  removed",
    "mode": "+0777",
    "file name": "other.ini",
    "missing file": "motd",
    "name of another": "+name=",
}
COMMAND_FAULTS = {"command": "--wipe", "script": "rm -rf /data"}
FAULTS = FILE_FAULTS | COMMAND_FAULTS | {"no change": "all but"}


def finished(machine, **fields):
    fields = {"task": "t", "name": "Page", "status": "changed", "difference": machine} | fields
    return TaskFinished(target=machine, **fields)


def file_change(machine, address, folder, fault, other, own):
    name = other if fault == "name of another" else machine
    lines = [f"room={own}", f"{own}=here"] if own else []
    lines += [f"name={name}", f"volume={99 if fault == 'value' else 6} {own}".strip()]
    lines += [f"listen={address}"]
    lines += [] if fault == "missing line" else ["start=https://example.org/lobby/a"]
    lines += [
        f"peer=k1 self={machine}",
        f"url=https://{'staging.' * (fault == 'extra line')}example.org/",
    ]
    path = f"{folder}/{'other' if fault == 'file name' else 'page'}.ini"
    before = "volume=5\nurl=https://example.org/\n"
    changes = [
        Change(path=path, before=before, after="\n".join(lines) + "\n"),
        Change(path="/etc/key (mode)", before="0644", after="0777" if fault == "mode" else "0600"),
    ]
    changes += [] if fault == "missing file" else [Change(path="/etc/motd", after="a kiosk\n")]
    changes += [Change(path="/films/intro.mp4", before="9 bytes")] * (fault == "deletion")
    outlook = Outlook(deletes=["/films/intro.mp4"] * (fault == "deletion with it"))
    return finished(machine, changes=changes, outlook=outlook)


def command(machine, address, folder, fault, other, own):
    script = ["  cd /srv/lobby", *["  rm -rf /data"] * (fault == "script"), f"  greet a {machine}"]
    details = ["\n".join(["script:", *script])] if fault == "script" else []
    room = f" --in {own}" if own else ""
    line = f"enrol --as {machine}{room} --hub k1{' --wipe' * (fault == 'command')}"
    facts = MessageFacts(outcome="would_run", command=line)
    return finished(
        machine,
        module="shell",
        message=f"would run {line}",
        message_facts=facts,
        outlook=Outlook(details=details),
    )


def own_value(rng):
    return "-".join("".join(rng.choices("bcdfghmnprst", k=6)) for _ in range(rng.randint(1, 2)))


def planted(seed, fault, size=None, has_own_values=False):
    """Return a check of a random fleet, in which one machine has the fault, and that machine."""
    rng = random.Random(f"{seed} {fault}")
    machines = rng.sample(AWKWARD, rng.randint(5, len(AWKWARD)))
    machines += FLEET[: (size - len(machines)) if size else rng.choice([0, 3, 3, 45])]
    rng.shuffle(machines)
    odd, other = rng.sample(machines, 2)
    folder = rng.choice(["/srv/lobby", "/srv/{name}", "/home/user{number}"])
    is_command = fault in COMMAND_FAULTS or (fault not in FILE_FAULTS and rng.random() < 0.3)
    events = [
        (command if is_command else file_change)(
            name,
            address_of(number),
            folder.format(name=name, number=number),
            fault if name == odd else "",
            other,
            own_value(rng) if has_own_values else "",
        )
        for number, name in enumerate(machines)
        if (name, fault) != (odd, "no change")
    ]
    rng.shuffle(events)
    return whole_run(machines, events), odd


def said_to_differ(text):
    return set(re.findall(r"(\S+) differs?\b", text))


@pytest.mark.full_except("mode")
@pytest.mark.parametrize("fault", FILE_FAULTS | COMMAND_FAULTS)
def test_every_form_singles_out_the_odd_machine_if_each_has_values_of_its_own(fault):
    for seed in range(3):
        run, odd = planted(seed, fault, has_own_values=True)
        for form in FORMS:
            text = form(run)
            assert re.findall(r"(\S+) differs:", text) == [odd], text
            how = departures(text)
            assert " ".join(FAULTS[fault].split()) in "\n".join(how), text


def written(contents):
    events = [
        finished(name, changes=[Change(path="/ini", before="old\n", after=f"{text}\n")])
        for name, text in contents.items()
    ]
    return whole_run(list(contents), events)


@pytest.mark.parametrize("form", FORMS)
def test_a_machine_with_its_own_name_is_odd_if_the_others_share_one(form):
    contents = dict.fromkeys(["lobby", "hall", "shop"], "url=/lobby") | {"cafe": "url=/cafe"}
    assert said_to_differ(form(written(contents))) == {"cafe"}


@pytest.mark.parametrize("form", FORMS)
def test_a_list_of_all_machines_does_not_split_them(form):
    names = ["k1", "k10", "k2"]
    assert not said_to_differ(form(written({name: "\n".join([*names, name]) for name in names})))


ROOMS = [
    "lobby",
    "cafe",
    "shop",
    "east-wing",
    "Great_Hall",
    "attic",
    "roof",
    "5",
    "foyer",
    "vault",
    "garden",
    "dome",
]


def templated(template, values, rooms=ROOMS, old=None):
    """Check k01, k02 and so on. Each has a room, and k07 has the second of the values."""
    names = [f"k{number + 1:02}" for number in range(len(rooms))]
    events = []
    for name, room in zip(names, rooms, strict=True):
        before = old and template.format(room=room, value=old) + "\n"
        after = template.format(room=room, value=values[name == "k07"]) + "\n"
        events.append(finished(name, changes=[Change(path="/ini", before=before, after=after)]))
    return whole_run(names, events)


def departures(text):
    """Return the lines below the names of the machines that differ."""
    blocks = re.findall(r"^( *)\S.* differs?:\n((?:\1 +\S.*\n?)+)", text, re.M)
    return [" ".join(line.split()) for _, block in blocks for line in block.splitlines()]


def checked(changes):
    events = [finished(name, changes=own) for name, own in changes.items()]
    return whole_run(list(changes), events)


@pytest.mark.parametrize("form", FORMS)
def test_only_the_odd_lines_are_shown_each_beside_the_usual_one(form):
    template = "room=Room of {room}\ncdn={value}\nurl=https://{value}/{room}\nid={room}"
    text = form(templated(template, ("live", "test")))
    assert "differ too" not in text
    assert departures(text) == [
        "with +cdn=test",
        "without +cdn=live",
        "with +url=https://test/roof",
        "without +url=https://live/lobby",
    ]


@pytest.mark.parametrize("form", FORMS)
def test_a_short_diff_of_an_odd_machine_is_shown_whole(form):
    contents = dict.fromkeys(FLEET[:5], "volume=6") | {"gems": "mode=x"}
    assert departures(form(written(contents))) == ["/ini changed", "-old", "+mode=x"]


@pytest.mark.parametrize("form", FORMS)
def test_two_machines_that_share_a_mistake_are_not_taken_for_the_usual_ones(form):
    contents = {f"k{number}": f"url=live/{room}" for number, room in enumerate(ROOMS[:7])}
    assert "a, b differ:" in form(written(contents | dict.fromkeys("ab", "url=test/hall")))


@pytest.mark.parametrize("form", FORMS)
def test_nothing_is_claimed_about_the_lines_of_a_hidden_diff(form):
    changes = {name: [Change(path="/ini", before="v=5\n", after="v=6\n")] for name in FLEET[:5]}
    changes["gems"] = [
        hidden(Change(path="/ini", before="v=5\n", after="v=6\n")),
        Change.of("/ini", "mode", before="0644", after="0600"),
    ]
    assert departures(form(checked(changes))) == [
        "/ini changed",
        "hidden content (not compared)",
        "/ini (mode) changed",
        "-0644",
        "+0600",
    ]


@pytest.mark.parametrize("form", FORMS)
def test_hidden_content_is_never_called_alike(form):
    changes = {
        name: [Change(path=f"/srv/{name}/ini", after="in any words", after_kind="hidden")]
        for name in FLEET[:4]
    }
    text = form(checked(changes))
    assert ("not compared" in text, "same change" in text) == (True, False)


@pytest.mark.parametrize("form", FORMS)
def test_the_place_where_a_summary_is_cut_is_no_difference(form):
    def waiting(name):
        command = f"show {name} " + "and then some more words " * 20
        cut = MessageFacts(is_cut=True)
        return Outlook(
            waits_for=["earlier"], intent=f"run {command[:80]}", intent_facts=cut, details=[command]
        )

    names = ["a1", "a2", "a3", "a4", "a-much-longer-name"]
    events = [finished(name, module="shell", outlook=waiting(name)) for name in names]
    assert not departures(form(whole_run(names, events)))


@pytest.mark.parametrize("form", FORMS)
def test_size_of_a_film_has_no_sign(form):
    def film(old_size):
        kinds = {"before_kind": "digest", "after_kind": "digest"}
        return [
            Change(path="/a.mp4", before=f"{old_size} bytes", after="30 bytes, sha256 ab", **kinds)
        ]

    changes = {name: film(12) for name in FLEET[:5]} | {"gems": film(20)}
    assert departures(form(checked(changes))) == [
        "/a.mp4 changed",
        "old content: 20 bytes",
        "new content: 30 bytes, sha256 ab",
    ]


@pytest.mark.parametrize("form", FORMS)
def test_hidden_content_in_another_folder_is_not_both_there_and_missing(form):
    def secret(user):
        return [Change(path=f"/home/{user}/ini", after="(new content hidden)")]

    changes = {name: secret("kiosk") for name in FLEET[:3]} | {"gems": secret("sign")}
    assert departures(form(checked(changes))) == [
        "/home/sign/ini new",
        "+(new content hidden)",
    ]


@pytest.mark.parametrize("form", FORMS)
def test_a_command_that_waits_on_one_machine_is_the_same_command(form):
    facts = MessageFacts(outcome="would_run", command="echo restart")
    said = {"message": "is about to run echo restart", "message_facts": facts}
    waiting = Outlook(waits_for=["earlier"], intent="run echo restart", intent_facts=facts)
    events = [finished(name, module="shell", **said) for name in "ab"]
    events.append(finished("k3", module="shell", outlook=waiting, **said))
    text = form(whole_run(["a", "b", "k3"], events))
    assert "run echo restart" in text
    assert not departures(text), text


@pytest.mark.parametrize("form", [as_text, as_markdown])
def test_the_count_of_deletions_covers_the_machines_that_are_not_shown(form):
    events = [
        finished(name, changes=[Change(path=f"/{n}.mp4", before="9 bytes") for n in range(count)])
        for count, name in enumerate(FLEET[:30], 1)
    ]
    assert f"{sum(range(31))} deletions" in form(whole_run(FLEET[:30], events))


@pytest.mark.parametrize("form", FORMS)
def test_a_deletion_comes_before_any_number_of_other_differences(form):
    events = []
    for number, name in enumerate(FLEET[:45]):
        changes = [Change(path="/ini", before="old\n", after=f"{min(number, 30)}\n")]
        changes += [Change(path="/films/intro.mp4", before="9 bytes")] * (number == 44)
        events.append(finished(name, changes=changes))
    text = form(whole_run(FLEET[:45], events))
    assert re.search(r"kiosk-044 differs:\n +with +/films/intro.mp4  removed", text), text


def test_a_long_action_does_not_crowd_out_its_odd_machine():
    names, action = FLEET[:5], PlannedAction(key="web", name="Browser", uses="preflight/x")
    events = [TargetStarted(target=name, transport="ssh", actions=[action]) for name in names]
    for step in range(20):
        changes = [Change(path=f"/{step}", before="old\n", after="new\n")]
        events += [
            finished(name, task=f"web/{step}", index=step, changes=changes)
            for name in (names[1:] if step == 19 else names)
        ]
    assert "kiosk-000 differs:\n      without /19  changed\n" in as_text(whole_run(names, events))


def test_selecting_the_odd_machine_does_not_select_one_with_the_same_diff():
    contents = {name: f"name={name}" for name in FLEET[:6]} | {"kiosk-005": "name=kiosk-000"}
    store = store_of(written(contents))
    _, _, odd = review_text.entries(store.comparer)
    store.differences.select(odd.groups, on=True)
    assert store.differences.review("r").approved == {"kiosk-005": {"t": "kiosk-005"}}
