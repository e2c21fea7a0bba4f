"""Measure what ``groups`` and ``hostvars`` cost in an inventory of 2,000 hosts.

Run ``python -m tests.bench.hostvars OLD [HOSTS]``, where OLD is a version or a checkout. The goals:

- A playbook that uses neither name validates as fast as with OLD, give or take 5 %.
- A task that lists every host on one machine adds at most 1 s to a check.
- If each host reads one value of one other host, a check of twice as many hosts takes little more
  than twice the time and memory.
- If each host lists all hosts, a check with a saved review, ``validate`` and ``status`` each take
  at most twice the CPU time of the same text without a template. With ``shared`` in place of OLD,
  only this goal is measured.
"""

from __future__ import annotations

import json
import os
import sys
import tempfile
from pathlib import Path
from statistics import median

from tests.support.bench_run import GOAL_MISSED, Cost, measure
from tests.support.pages import ROOT
from tests.support.releases import COMMITS, Release

ROUNDS = 3
TEMPLATES = {
    "neither": "{{ cue_port }}",
    "listing": "{% for name in groups.all %}{{ name }} {{ hostvars[name].url }}\n{% endfor %}",
    "peer": "{{ hostvars[groups.all[peer | int]].url }}",
}


def write_project(folder: Path, size: int) -> Path:
    folder.mkdir()
    rows = (f"s{n},local,{7000 + n},{(n + 1) % size}\n" for n in range(size))
    (folder / "hosts.csv").write_text("name,transport,cue_port,peer\n" + "".join(rows))
    variables = {"url": "http://{{ inventory_hostname }}:{{ cue_port }}"}
    inventory = {"hosts_file": "hosts.csv", "vars": variables}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
    (folder / "listing.j2").write_text(TEMPLATES["listing"])
    (folder / "neither.j2").write_text(TEMPLATES["neither"])
    tasks = {
        name: {"file": {"dest": str(folder / "out.conf"), "content_template": f"{name}.j2"}}
        for name in ("neither", "listing")
    }
    tasks["peer"] = {"debug": {"msg": TEMPLATES["peer"]}}
    for name, task in tasks.items():
        (folder / f"{name}.yml").write_text(json.dumps({"tasks": [task]}))
    return folder


def cost(checkout: Path, project: Path, *args: str) -> Cost:
    roots = os.pathsep.join(str(checkout / root) for root in ("", "core", "plugins"))
    command = [sys.executable, "-m", "preflight_tui", "--no-ui", *args]
    return measure(args[1], command, project, {"PYTHONPATH": roots}) or sys.exit(1)


def cpu_s(*jobs: tuple[Path, Path, tuple[str, ...]]) -> list[float]:
    """Return the median CPU time of each job. The first round only compiles the source."""
    rounds = [[cost(a, b, *args).cpu for a, b, args in jobs] for _ in range(ROUNDS + 1)]
    return [median(times) for times in zip(*rounds[1:], strict=True)]


def is_listing_shared(size: int) -> bool:
    """Give every host the list of all hosts, through ``hostvars`` and as fixed text."""
    commands = {
        "check": ("check", "site.yml", "--processes=1", "--save", "review.json"),
        "validate": ("validate", "site.yml"),
        "status": ("status", "all"),
    }
    fixed = "".join(f"s{n} http://s{n}:{7000 + n}\n" for n in range(size))
    costs: list[dict[str, Cost]] = []
    with tempfile.TemporaryDirectory() as name:
        for label, text in (("fixed", fixed), ("listed", TEMPLATES["listing"])):
            project = write_project(Path(name, label), size)
            (project / "all.j2").write_text(text)
            file = {"dest": f"{project}/{{{{ target.name }}}}.conf", "content_template": "all.j2"}
            (project / "site.yml").write_text(json.dumps({"tasks": [{"file": file}]}))
            costs.append({key: cost(ROOT, project, *args) for key, args in commands.items()})
    control, listed = costs
    for key in commands:
        print(
            f"{key}, {size} hosts each list all hosts: {listed[key].cpu:.2f} s, "
            f"{listed[key].peak:.0f} MiB; as fixed text: {control[key].cpu:.2f} s, "
            f"{control[key].peak:.0f} MiB"
        )
    return all(listed[key].cpu <= 2 * control[key].cpu for key in commands)


def main() -> int:
    size = int(sys.argv[2]) if sys.argv[2:] else 2000
    is_shared = is_listing_shared(size)
    if sys.argv[1] == "shared":
        return 0 if is_shared else GOAL_MISSED
    with tempfile.TemporaryDirectory() as name:
        folder, old = Path(name), Path(sys.argv[1]).resolve()
        if sys.argv[1] in COMMITS:
            old = folder / "release"
            old.mkdir()
            Release(sys.argv[1], old)
        half = write_project(folder / "half", size // 2)
        whole = write_project(folder / "whole", size)

        validate = ("validate", "neither.yml")
        before, now = cpu_s((old, whole, validate), (ROOT, whole, validate))
        print(f"validate without the names: old {before:.2f} s, new {now:.2f} s")

        checks = [("check", f"{playbook}.yml", "-t", "s0") for playbook in ("neither", "listing")]
        without, listing = cpu_s(*((ROOT, whole, check) for check in checks))
        print(f"listing {size} hosts on one machine adds {listing - without:.2f} s")

        small, large = (
            cost(ROOT, it, "check", "peer.yml", "--processes=1") for it in (half, whole)
        )
        for hosts, used in ((size // 2, small), (size, large)):
            print(f"{hosts} hosts each read one value: {used.cpu:.2f} s, {used.peak:.0f} MiB")
    is_linear = large.cpu <= 2.2 * small.cpu and large.peak <= 2.2 * small.peak
    is_cheap = now <= 1.05 * before and listing - without <= 1
    return 0 if is_cheap and is_linear and is_shared else GOAL_MISSED


if __name__ == "__main__":
    raise SystemExit(main())
