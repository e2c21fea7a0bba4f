"""The facts about a change stay out of fingerprints and the protocol."""

import msgspec
import pytest

from preflight.events import Change, TaskFinished, decode, encode
from preflight.events.from_text.changes import has_only_hashes
from preflight.events.plain_change import PlainChange
from preflight.plugins.protocol import CheckResponse
from preflight.run.state.digests import canonical_json


@pytest.mark.parametrize(
    ("path", "after", "facts"),
    [
        ("/films (old) (mode)", "0644", {"attribute": "mode"}),
        ("crontab of a (Backup (daily))", "@daily x", {"attribute": "Backup (daily)"}),
        ("/films (old)", "a directory", {}),
        ("/films (mode)", "volume=3\n", {}),
        ("/films (old)", "3 bytes", {"after_kind": "digest", "sizes": (3,)}),
        ("/films (old)", f"7 more changes ({'a' * 32})", {"omitted": 7}),
        ("/films", "(new content hidden)", {"after_kind": "hidden"}),
    ],
)
def test_only_an_old_record_gets_facts_from_its_text(path, after, facts):
    for has_facts, expected in ((False, facts), (True, {})):
        changes = [Change(path=path, after=after)]
        event = decode(encode(TaskFinished(status="changed", changes=changes, has_facts=has_facts)))
        assert event.changes == [Change(path=path, after=after, **expected)]


@pytest.mark.parametrize(
    ("name", "hashed"),
    [
        ("a", b'{"after":"0600","before":null,"path":"a (mode)"}'),
        ("\udcff", rb"Change(path='\udcff (mode)', before=None, after='0600', moved_to=UNSET)"),
    ],
    ids=["text", "not UTF-8"],
)
def test_fingerprint_hashes_what_released_versions_did(name, hashed):
    assert canonical_json(PlainChange.of(Change.of(name, "mode", after="0600"))) == hashed


def test_plugin_cannot_state_facts():
    sent = b'{"changes": [{"path": "/key", "attribute": "mode", "sizes": "large"}]}'
    assert msgspec.json.decode(sent, type=CheckResponse).changes == [PlainChange(path="/key")]


def test_only_a_whole_hash_proves_that_a_side_is_no_content():
    assert has_only_hashes(Change(path="/key", after=f"sha256 {'a' * 64}, 3 bytes"))
    assert not has_only_hashes(Change(path="/key", after="sha256 hunter2", after_kind="digest"))


def test_hidden_value_does_not_survive_as_a_size():
    change = Change(path="/key", before="7373 bytes", after="1 bytes", sizes=(7373, 1))
    assert "7373" not in repr(change.with_old_value_hidden())
