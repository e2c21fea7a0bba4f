"""Verify and unpack a bundle, and rebuild its playbook and project.

A large file is read from the zip instead of being unpacked. So is a file whose unpacked path would
be too long: the folder for unpacking adds about 90 characters, which can exceed the limit of
Windows. A plugin cannot read the zip, so the files that its params or config name are always
unpacked, even in a dry run. All unpacked files are removed when the run ends.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import socket
from collections.abc import Sequence
from pathlib import Path
from secrets import token_hex

import msgspec

from preflight.bundles.layout import relocate
from preflight.bundles.legacy import is_legacy_plan, read_legacy_plan
from preflight.bundles.manifest import OLDEST_OWN_VERSION, Manifest
from preflight.bundles.plan_file import EMPTY_MARKER, FILES_DIR, PLAN_NAME, BundledPlan, decode_plan
from preflight.bundles.private_sources import private_sources, restore_modes, shared_sources
from preflight.bundles.reader import BundleReader
from preflight.bundles.selection import machine_mismatch
from preflight.bundles.signature import verify_signature
from preflight.errors import ConfigError
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.task_keys import slug
from preflight.project.settings import SecretFile, SecretsConfig
from preflight.sources.private import add_bundle
from preflight.system.locks import file_lock, lock_until_exit
from preflight.system.paths import make_private_directory

_MAX_UNPACKED_BYTES = 64 * 1024
_MAX_PATH_BYTES = 247 if os.name == "nt" else 1023  # the limits of a folder, and of macOS


class UnpackedBundle(msgspec.Struct, frozen=True, kw_only=True):
    """A bundle unpacked into ``content``, a directory private to this process.

    Read source files through :mod:`preflight.system.packed`, as some remain in the zip.
    Plugins are in ``plugins``, run in ``plugin_folder``, and have their sources looked up in
    ``start`` last. ``digest`` identifies the bundle's content.
    """

    content: Path
    digest: str
    manifest: Manifest
    playbook: Playbook
    project: Project
    plugins: Path
    plugin_folder: Path
    start: Path


def open_bundle(
    path: Path, state: Path, names: Sequence[str], signers: Path | None, *, whole: bool = False
) -> UnpackedBundle:
    """Verify a bundle and unpack it below ``state``. ``names`` come from ``-t``.

    Large source files stay in the zip, unless other processes need the ``whole`` bundle.
    Each target has one directory there, so a later bundle inherits its records and pending
    handlers. Raises :class:`ConfigError`, leaving nothing unpacked.
    """
    with BundleReader(path) as bundle:
        manifest = bundle.manifest
        try:
            if signers is not None:
                verify_signature(bundle.signed, bundle.signature, signers)
            # Preflight applies its bundles on a machine of any name.
            has_any_name = not names and manifest.format_version < OLDEST_OWN_VERSION
            accepted = [manifest.target.name] if has_any_name else names
            if reason := machine_mismatch(manifest.target, accepted):
                raise ConfigError(reason)
            if PLAN_NAME not in manifest.files:
                raise ConfigError(f"the bundle has no {PLAN_NAME}")
        except ConfigError as exc:
            raise ConfigError(f"{path}: {exc}") from exc
        plan, is_legacy = _decode_any_plan(bundle.read(PLAN_NAME), manifest, path)
        home = state / slug(manifest.target.name)
        content = _claim_directory(home)
        try:
            kept = set[str]() if whole else _stay_packed(manifest, content)
            bundle.unpack(content, kept)
            private = private_sources(bundle, is_legacy=is_legacy)
            add_bundle(content, private, shared_sources(bundle))
            restore_modes(bundle, private, content)
            for name in manifest.files.keys() - kept:
                if name.endswith(f"/{EMPTY_MARKER}"):  # a plugin would take it for content
                    (content / name).unlink()
        except BaseException:
            shutil.rmtree(content, ignore_errors=True)
            raise
    files = content / FILES_DIR
    plugin_folder = files / (plan.plugin_folder or plan.start)
    plugin_folder.mkdir(parents=True, exist_ok=True)
    target = manifest.target
    host = Host(name=target.name, address=target.address, transport="local", groups=plan.groups)
    if is_legacy:  # in 1.0, the templates of a bundle name the machine that applies it
        host = msgspec.structs.replace(host, template_name=socket.gethostname())
    secrets = {
        name: SecretFile(file=str(content / file)) for name, file in manifest.secrets.items()
    }
    return UnpackedBundle(
        content=content,
        digest=hashlib.sha256(bundle.signed).hexdigest(),
        manifest=manifest,
        playbook=Playbook(
            name=plan.name,
            path=files / plan.playbook,
            vars=plan.vars,
            tasks=[relocate(task, lambda file: files / file) for task in plan.tasks + plan.health],
            plugins=plan.plugins,
        ),
        project=Project(
            folder=home,
            project=plan.project,
            environment=plan.environment,
            facts=plan.facts,
            settings=plan.settings,
            warning_levels=plan.warnings,
            hosts=[host],
            has_inventory=True,
            is_bundled=True,
            bundled_answers=plan.inventory,
            secrets=SecretsConfig(entries=secrets),
        ),
        plugins=content / "plugins",
        plugin_folder=plugin_folder,
        start=files / plan.start,
    )


def _stay_packed(manifest: Manifest, content: Path) -> set[str]:
    """Return the source files that are too large to unpack, or whose paths would be too long."""
    return {
        name
        for name, entry in manifest.files.items()
        if name.startswith(f"{FILES_DIR}/")
        and (entry.size > _MAX_UNPACKED_BYTES or len(os.fsencode(content / name)) > _MAX_PATH_BYTES)
    }


def _claim_directory(home: Path) -> Path:
    """Create and lock a directory to unpack into, and remove those left by killed processes."""
    home.mkdir(parents=True, exist_ok=True)
    with file_lock(home):
        for stale in home.glob("content-*"):
            if lock_until_exit(stale):
                shutil.rmtree(stale, ignore_errors=True)
        content = home.resolve() / f"content-{token_hex(4)}"
        make_private_directory(content, exist_ok=False)
        lock_until_exit(content)
    return content


def _decode_any_plan(data: bytes, manifest: Manifest, path: Path) -> tuple[BundledPlan, bool]:
    try:
        is_legacy = is_legacy_plan(data)
        plan = read_legacy_plan(data, manifest.made_by) if is_legacy else decode_plan(data)
    except ConfigError as exc:
        raise ConfigError(f"{path}: {exc}") from exc
    return plan, is_legacy
