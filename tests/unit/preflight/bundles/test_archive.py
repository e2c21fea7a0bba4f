"""Bundle archives round-trip, and damaged ones are refused."""

import errno
import hashlib
import io
import json
import os
import subprocess
import zipfile
from random import Random

import pytest

from preflight.bundles.manifest import FORMAT_VERSION, Machine, Manifest
from preflight.bundles.reader import BundleReader
from preflight.bundles.signature import sign, verify_signature
from preflight.bundles.unpacking import open_bundle
from preflight.bundles.writer import write_bundle
from preflight.errors import ConfigError
from preflight.system import packed


def stage(path, files, *, system="linux", sign_with=None):
    manifest = Manifest(
        format_version=FORMAT_VERSION,
        playbook="site",
        target=Machine(name="lobby", os=system),
        made="2026-01-01T00:00:00Z",
        made_by="a test",
        files={},
    )
    with write_bundle(path, windows=system == "windows") as writer:
        for name, content in files.items():
            writer.add(name, content, mode=0o755 if name.startswith("plugins/") else 0o644)
        return writer.finish(manifest, sign_with)


def unpacked(path, into):
    into.mkdir()
    with BundleReader(path) as bundle:
        bundle.unpack(into)
    return {
        str(file.relative_to(into)): (file.read_bytes(), file.stat().st_mode & 0o777)
        for file in into.rglob("*")
        if file.is_file()
    }


def test_round_trip(tmp_path):
    film = tmp_path / "film.mp4"
    film.write_bytes(Random(1).randbytes(3_000_000))
    stage(
        tmp_path / "b.zip", {"plan.json": b"{}", "files/ü.mp4": film, "plugins/p": b"#!/bin/sh\n"}
    )
    assert unpacked(tmp_path / "b.zip", tmp_path / "out") == {
        "plan.json": (b"{}", 0o644),
        "files/ü.mp4": (film.read_bytes(), 0o644),
        "plugins/p": (b"#!/bin/sh\n", 0o755),
    }


def test_same_inputs_same_bytes(tmp_path):
    content = tmp_path / "content"
    content.write_text("words " * 1000)
    stage(tmp_path / "a.zip", {"plan.json": b"{}", "files/a": content})
    os.utime(content, (1, 1))
    stage(tmp_path / "b.zip", {"plan.json": b"{}", "files/a": content})
    assert (tmp_path / "a.zip").read_bytes() == (tmp_path / "b.zip").read_bytes()


def test_failed_write_keeps_the_old_bundle(tmp_path):
    path = tmp_path / "b.zip"
    path.write_bytes(b"the old one")
    with pytest.raises(OSError, match="gone"):
        stage(path, {"plan.json": b"{}", "files/gone": tmp_path / "gone"})
    assert [file.name for file in tmp_path.iterdir()] == ["b.zip"]
    assert path.read_bytes() == b"the old one"


def test_each_changed_byte_is_refused_or_changes_nothing(tmp_path):
    path = tmp_path / "b.zip"
    stage(
        path,
        {"plan.json": b'{"tasks":[]}', "files/a.txt": b"slides " * 9, "plugins/p": b"#!/bin/sh\n"},
    )
    good, expected = path.read_bytes(), unpacked(path, tmp_path / "right")
    refused = 0
    for offset in range(len(good)):
        changed = bytearray(good)
        changed[offset] ^= 0x15
        path.write_bytes(changed)
        try:
            actual = unpacked(path, tmp_path / f"out{offset}")
        except ConfigError:
            refused += 1
        else:
            assert actual == expected, f"byte {offset}"
    assert refused > len(good) / 2


@pytest.mark.parametrize("part", [0.0, 0.3, 0.9])
def test_truncated_bundle_is_refused(tmp_path, part):
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": Random(1).randbytes(5000)})
    path.write_bytes(path.read_bytes()[: int(path.stat().st_size * part)])
    with pytest.raises(ConfigError, match="is not a bundle, or is truncated"):
        unpacked(path, tmp_path / "out")


@pytest.mark.parametrize("system", ["linux", "windows"])
@pytest.mark.parametrize("name", ["files/a\\b.jpg", "files/Icon\r", "files/a\x7f/b"])
def test_name_that_no_bundle_can_hold_is_refused_with_its_fix(tmp_path, system, name):
    with pytest.raises(ConfigError, match="a backslash or a control character: rename") as refusal:
        stage(tmp_path / "b.zip", {name: b"x"}, system=system)
    assert repr(name) in str(refusal.value)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    "name",
    [
        "../evil",
        "/etc/passwd",
        "a/../../b",
        "a\\..\\b",
    ],
)
def test_path_traversal_is_refused(tmp_path, name):
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": b"{}"})
    with zipfile.ZipFile(path) as old:
        manifest = json.loads(old.read("manifest.json"))
    manifest["files"][name] = {"sha256": hashlib.sha256(b"x").hexdigest(), "size": 1}
    with zipfile.ZipFile(path, "w") as new:
        new.writestr("plan.json", b"{}")
        new.writestr(name, b"x")
        new.writestr("manifest.json", json.dumps(manifest))
    with pytest.raises(ConfigError, match="points outside the bundle"):
        unpacked(path, tmp_path / "out")
    assert not list((tmp_path / "out").iterdir())


@pytest.mark.parametrize(
    "manifest",
    [
        {"format_version": 1},
        {"format_version": 2, "checksums": {}},
        {"format_version": FORMAT_VERSION, "files": {}},
    ],
)
def test_a_bundle_without_checksums_is_refused(tmp_path, manifest):
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": b"{}"})
    with zipfile.ZipFile(path) as old:
        manifest = json.loads(old.read("manifest.json")) | manifest
    with zipfile.ZipFile(path, "w") as new:
        new.writestr("plan.json", b"{}")
        new.writestr("manifest.json", json.dumps(manifest))
    with pytest.raises(ConfigError, match=r"'plan\.json' is not listed in the manifest"):
        unpacked(path, tmp_path / "out")


def test_invalid_windows_names_are_refused_only_for_windows(tmp_path):
    for files in ({"a:b": b""}, {"Con.txt": b""}, {"A": b"", "a": b""}, {"a.": b""}):
        stage(tmp_path / "b.zip", files)
        with pytest.raises(ConfigError, match="indows"):
            stage(tmp_path / "w.zip", files, system="windows")


def test_unpacking_stops_at_the_declared_size(tmp_path):
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": b"{}"})
    with zipfile.ZipFile(path) as old:
        manifest = json.loads(old.read("manifest.json"))
    manifest["files"]["plan.json"]["size"] = 1
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as new:
        new.writestr("plan.json", b"\0" * 5_000_000)
        new.writestr("manifest.json", json.dumps(manifest))
    with pytest.raises(ConfigError, match="has the wrong checksum"):
        unpacked(path, tmp_path / "out")
    assert (tmp_path / "out/plan.json").stat().st_size <= 1


def test_bundle_larger_than_the_free_space_is_refused(tmp_path):
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": b"{}"})
    with zipfile.ZipFile(path) as old:
        manifest = json.loads(old.read("manifest.json"))
    manifest["files"]["plan.json"]["size"] = 10**18
    with zipfile.ZipFile(path, "w") as new:
        new.writestr("plan.json", b"{}")
        new.writestr("manifest.json", json.dumps(manifest))
    with pytest.raises(ConfigError, match="MB are free"):
        unpacked(path, tmp_path / "out")


def test_signature_identifies_the_signer(tmp_path):
    for name in ("anna", "other"):
        key = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / name]
        subprocess.run(key, check=True)
    allowed = tmp_path / "allowed_signers"
    allowed.write_text(f"anna@museum {(tmp_path / 'anna.pub').read_text()}")
    path = tmp_path / "b.zip"
    stage(path, {"plan.json": b"{}"}, sign_with=lambda data: sign(data, tmp_path / "anna"))
    with BundleReader(path) as bundle:
        assert verify_signature(bundle.signed, bundle.signature, allowed) == "anna@museum"
        with pytest.raises(ConfigError, match="not signed by any key"):
            verify_signature(bundle.signed + b" ", bundle.signature, allowed)
    stage(path, {"plan.json": b"{}"}, sign_with=lambda data: sign(data, tmp_path / "other"))
    with BundleReader(path) as bundle, pytest.raises(ConfigError, match="not signed by any key"):
        verify_signature(bundle.signed, bundle.signature, allowed)
    stage(path, {"plan.json": b"{}"})
    with pytest.raises(ConfigError, match="is not signed, but --signers"):
        open_bundle(path, tmp_path / "home", ["lobby"], allowed)
    assert not (tmp_path / "home").exists()


def test_directory_is_not_a_bundle(tmp_path):
    with (
        pytest.raises(ConfigError, match="is a directory: specify a bundle file"),
        BundleReader(tmp_path),
    ):
        pass


def test_full_disk_error_names_the_bundle(tmp_path):
    def full():
        raise OSError(errno.ENOSPC, "No space left on device")

    raises = pytest.raises(OSError, match=r"No space left on device: .*b\.zip")
    with raises, write_bundle(tmp_path / "b.zip"):
        full()
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("alphabet", [256, 2], ids=["stored", "compressed"])
def test_packed_file_reads_and_seeks_like_the_original(tmp_path, monkeypatch, alphabet):
    monkeypatch.setattr("preflight.bundles.reader._BLOCK_BYTES", 1000)
    monkeypatch.setattr(packed, "_files", {})
    monkeypatch.setattr(packed, "_children", {})
    random = Random(1)
    original = io.BytesIO(bytes(random.choices(range(alphabet), k=9500)))
    stage(tmp_path / "b.zip", {"files/ü/film": original.getvalue()})
    path = tmp_path / "files/ü/film"
    with BundleReader(tmp_path / "b.zip") as bundle:
        bundle.unpack(tmp_path, keep=["files/ü/film"])
    assert (path.exists(), packed.stat(path).st_size) == (False, 9500)
    with packed.open_file(path) as file:
        for _ in range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 100))):
            offset, size = random.randrange(10_000), random.randrange(-1, 3000)
            assert file.seek(offset) == original.seek(offset)
            assert file.read(size) == original.read(size)

    def cancel():
        raise InterruptedError

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(packed, "stop_if_cancelled", cancel)
        with pytest.raises(InterruptedError):
            packed.unpack(tmp_path / "files")
    assert (path.exists(), packed.exists(path)) == (False, True)
    packed.unpack(tmp_path / "files")
    assert path.read_bytes() == original.getvalue()
    assert [entry.name for entry in packed.scandir(str(path.parent))] == ["film"]


def test_a_file_that_was_replaced_in_a_valid_zip_is_refused(tmp_path):
    """Its size, the zip's own checksums and the signed manifest are all correct."""
    stage(tmp_path / "a.zip", {"plan.json": b"{}", "files/a": b"right"})
    path = tmp_path / "b.zip"
    with zipfile.ZipFile(tmp_path / "a.zip") as old, zipfile.ZipFile(path, "w") as new:
        for name in old.namelist():
            new.writestr(name, b"wrong" if name == "files/a" else old.read(name))
    refused = "files/a has the wrong checksum"
    with BundleReader(path) as bundle:
        with pytest.raises(ConfigError, match=refused):
            bundle.read("files/a")
        for name, keep in (("unpacked", []), ("kept", ["files/a"])):
            (tmp_path / name).mkdir()
            with pytest.raises(ConfigError, match=refused):
                bundle.unpack(tmp_path / name, keep)
