"""``bundle show``: print a bundle's target, origin and contents."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.bundles.plan_file import FILES_DIR
from preflight.bundles.reader import BundleReader
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import print_json
from preflight_tui.views.text.sanitize import plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("file", type=Path, metavar="FILE", help="a bundle written by stage")
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print the manifest without unpacking the bundle."""
    with BundleReader(args.file) as bundle:
        manifest, signed = bundle.manifest, bool(bundle.signature)
    if args.output == "json":
        print_json(manifest)
        return 0
    target = manifest.target
    machine = " ".join(part for part in (target.address, target.os, target.arch) if part)
    commit = manifest.commit + (", with uncommitted changes" if manifest.modified else "")
    plugins = [
        f"{module.name} {module.version}".rstrip() for module in manifest.modules if module.path
    ]
    files = [name for name in manifest.files if name.startswith(f"{FILES_DIR}/")]
    plaintext_note = " (not encrypted)" if manifest.secrets_in_clear else ""
    for name, value in {
        "playbook": manifest.playbook,
        "target": f"{target.name}  {machine}",
        "made": f"{manifest.made} by {manifest.made_by}",
        "commit": commit,
        "signed": "yes (verify it with apply --signers)" if signed else "no",
        "modules": ", ".join(module.name for module in manifest.modules if not module.path),
        "plugins": ", ".join(plugins),
        "secrets": ", ".join(manifest.secrets) + (plaintext_note if manifest.secrets else ""),
        "files": f"{len(files)}; {manifest.size} bytes in total",
    }.items():
        if value:
            print(f"{name:<10}{plain(value)}")
    return 0
