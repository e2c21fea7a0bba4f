"""Mask 100 MB of ordinary output with 20 secrets, beside 0.9.0. The goal is at most 1.2 times.

Run it with ``python -m tests.bench.masking``. A task's output takes the first route.
"""

import json
import os
import random
import string
import subprocess
import sys
import tempfile
import time
from pathlib import Path


def measure():
    from preflight.events import Line, TaskOutput
    from preflight.events.bus import Bus

    rng, bus = random.Random(0), Bus()
    for _ in range(20):
        bus.hide("".join(rng.choices(string.ascii_letters + string.digits, k=20)))
    texts = [f"Unpacking libplayer-{n}:amd64 (2.{n}.1-1) over (2.{n}.0-3) ..." for n in range(100)]
    event = TaskOutput(target="a", task="t", lines=[Line("out", text) for text in texts])
    whole = "\n".join(texts)
    routes = {
        "as lines": lambda: bus.emit_lines(event, "soon"),
        "as messages of 100 lines": lambda: bus.mask(whole),
    }
    for name, route in routes.items():
        began = time.process_time()
        for _ in range(100_000_000 // len(whole)):
            route()
        yield name, time.process_time() - began


def best_of_three(**env):
    command = [sys.executable, "-P", __file__, "measure"]
    runs = [json.loads(subprocess.check_output(command, env=os.environ | env)) for _ in range(3)]
    return {name: min(run[name] for run in runs) for name in runs[0]}


def main():
    from tests.support.releases import Release

    with tempfile.TemporaryDirectory() as root:
        before = best_of_three(PYTHONPATH=Release("0.9.0", Path(root)).path)
    for name, took in best_of_three().items():
        print(f"{name}: {took:.2f} s, {took / before[name]:.2f} times that of 0.9.0")


if __name__ == "__main__":
    if sys.argv[1:] == ["measure"]:
        print(json.dumps(dict(measure())))
    else:
        main()
