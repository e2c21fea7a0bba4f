"""The expensive tests of ``../test_advice_for_values.py``."""

from pathlib import Path

from tests.support.command import preflight

CONFIG = """\
inventory:
  groups: {lobby: {}}
  hosts: [{name: here, transport: local, groups: [lobby]}]
"""
ACTION = """\
inputs: {level: {default: 80}}
tasks: [{file: {dest: level, content: 'level={{ level }}'}}]
"""
SITE = r"""
vars: {zoom: 1.50, folder: "C:\temp", port: 1, workers: 1}
tasks:
  - {directory: {path: made}, register: made}
  - uses: own
  - when: facts.os.family == 'Linux' and 'lobbby' not in target.groups
    file:
      dest: out
      content: >-
        {{ zoom * 2 }} {{ folder }} {{ port }} {{ workers }} {{ made.chnged | default(false) }}
        {{ '1.5' is version(1.10, '>=') }}
"""
ADVICE = {  # what the message says, and the edit that follows it
    "write zoom | float": ("zoom * 2", "zoom | float * 2"),
    "single quotes": (r'"C:\temp"', r"'C:\temp'"),
    "did you mean 'linux'?": ("'Linux'", "'linux'"),
    "did you mean 'changed'?": ("chnged", "changed"),
    "write '1.10' in quotes": ("(1.10,", "('1.10',"),
    "add level: '{{ level | default(80) }}' under 'with'": (
        "uses: own",
        "uses: own\n    with: {level: '{{ level | default(80) }}'}",
    ),
}


def test_advice_leads_to_the_intended_files(tmp_path: Path) -> None:
    (tmp_path / "actions/own").mkdir(parents=True)
    (tmp_path / "actions/own/action.yml").write_text(ACTION)
    (tmp_path / "preflight.yml").write_text(CONFIG)
    (tmp_path / "site.yml").write_text(SITE)
    refused = preflight(tmp_path, "apply", "site.yml", "-e", "level=3", "-e", "port=90 workers=4")
    assert refused.code == 2, refused
    for advice in (*ADVICE, "write -e port=… -e workers=…", "add it to the inventory's groups"):
        assert advice in refused.err

    site = SITE
    for wrong, right in ADVICE.values():
        site = site.replace(wrong, right)
    (tmp_path / "site.yml").write_text(site)
    (tmp_path / "preflight.yml").write_text(
        CONFIG.replace("{lobby: {}}", "{lobby: {}, lobbby: {}}")
    )
    flags = ("-e", "level=3", "-e", "port=90", "-e", "workers=4")
    applied = preflight(tmp_path, "apply", "site.yml", *flags)
    assert applied.code == 0, applied
    assert (tmp_path / "level").read_text() == "level=3"
    assert (tmp_path / "out").read_text() == r"3.0 C:\temp 90 4 true false"
