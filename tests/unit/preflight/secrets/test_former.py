"""A secret's former values stay masked, and readable only for those who could read them."""

import json
import shutil

import pyrage
import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.errors import ConfigError
from preflight.events.masking import MASK
from preflight.request import Request
from preflight.secrets.former import MAX_VALUES, copies_in, keep_copy
from preflight.secrets.prompts import no_prompt
from preflight.secrets.store import SecretStore

OWN, OTHER = pyrage.x25519.Identity.generate(), pyrage.x25519.Identity.generate()
OLD, NEW = "Walrus-77", "Seal-88"


def store(folder):
    return SecretStore(folder, no_prompt, "")


def configure(folder, **secrets):
    config = {
        "secrets": {"identity": "key", **secrets},
        "inventory": {"hosts": [{"name": "h", "address": "127.0.0.1"}]},
    }
    (folder / "preflight.yml").write_text(json.dumps(config))


@pytest.fixture
def site(tmp_path):
    (tmp_path / "key").write_text(str(OWN))
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]")
    configure(tmp_path)
    store(tmp_path).add("db", OLD.encode())
    return tmp_path


def masked_by_a_run(site, *values):
    bus = Engine(prepare(Request(playbook=site / "p.yml", dry_run=True))).bus
    return [value for value in values if bus.mask(value) == MASK]


def test_encrypt_keeps_the_old_value_masked(site):
    store(site).add("db", NEW.encode())
    assert masked_by_a_run(site, OLD, NEW) == [OLD, NEW]


def test_edit_keeps_the_old_value_masked(site):
    store(site).change("db", NEW.encode(), OLD.encode())
    assert masked_by_a_run(site, OLD, NEW) == [OLD, NEW]


def test_a_secret_that_was_removed_by_hand_stays_masked_where_it_was_used(site):
    masked_by_a_run(site)
    configure(site)
    shutil.rmtree(site / "secrets")
    assert masked_by_a_run(site, OLD) == [OLD]
    assert prepare(Request(playbook=site / "p.yml")).vault.has_secrets
    shutil.rmtree(site / ".preflight/secrets")
    assert masked_by_a_run(site, OLD) == []


def test_a_new_recipient_cannot_read_former_values(site):
    masked_by_a_run(site)
    store(site).add("db", NEW.encode(), recipients=[str(OTHER.to_public())])
    store(site).rekey([])
    assert masked_by_a_run(site, OLD, NEW) == [OLD, NEW]
    (site / "key").write_text(str(OTHER))
    assert masked_by_a_run(site, OLD, NEW) == [NEW]
    stored = [path.read_bytes() for path in site.rglob("*") if path.is_file()]
    assert not any(OLD.encode() in data for data in stored)


def test_only_the_latest_values_are_kept(site):
    values = [f"{number}-password-{number}" for number in range(MAX_VALUES + 6)]
    for value in values:
        store(site).add("db", value.encode())
    assert masked_by_a_run(site, *values) == values[-MAX_VALUES - 1 :]
    assert len(list(site.glob("secrets/former/*"))) == MAX_VALUES


def test_the_same_value_again_displaces_nothing(site):
    for _ in range(MAX_VALUES + 1):
        store(site).add("db", NEW.encode())
        masked_by_a_run(site)
    assert masked_by_a_run(site, OLD) == [OLD]
    assert len(list(site.glob(".preflight/secrets/*.age"))) == 1


def test_a_value_can_be_replaced_without_its_key_and_stays_masked(site):
    (site / "key").unlink()
    store(site).add("db", NEW.encode())
    (site / "key").write_text(str(OWN))
    (site / "secrets/former/db.7.age").write_text("damaged")
    assert masked_by_a_run(site, OLD) == [OLD]


def test_rekey_closes_the_controller_s_copies_to_a_removed_colleague(site):
    store(site).add("db", NEW.encode(), recipients=[str(OTHER.to_public())])
    masked_by_a_run(site)
    store(site).rekey([], recipients=[str(OWN.to_public())])
    (copy,) = site.glob(".preflight/secrets/*.age")
    assert pyrage.decrypt(copy.read_bytes(), [OWN]) == NEW.encode()
    with pytest.raises(pyrage.DecryptError):
        pyrage.decrypt(copy.read_bytes(), [OTHER])


def test_a_project_without_a_key_is_told_how_to_create_one(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    assert store(tmp_path).vault.not_found_message("sudo").endswith("secret encrypt sudo")
    with pytest.raises(ConfigError, match="secret identity generate"):
        store(tmp_path).add("sudo", b"x")


def test_copies_of_one_secret_do_not_push_out_those_of_another(tmp_path):
    for name in ["wifi", *["db"] * (MAX_VALUES + 1)]:
        (tmp_path / f"{name}.age").write_text(name)
        keep_copy(tmp_path / f"{name}.age", tmp_path / "former")
    kept = sorted(copy.read_text() for copy in copies_in(tmp_path / "former"))
    assert kept == [*["db"] * MAX_VALUES, "wifi"]
