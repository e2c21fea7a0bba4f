"""Run ``ansible-inventory --list`` on many inventories, paying for Ansible's imports only once.

Each argument is an inventory file. The output goes to ``FILE.out``, and errors to ``FILE.err``.
"""

from __future__ import annotations

import importlib
import os
import sys


def _main() -> None:
    command = importlib.import_module("ansible.cli.inventory")
    for name in ("inventory.ini", "inventory.yaml", "vars.host_group_vars"):
        importlib.import_module(f"ansible.plugins.{name}")
    for file in sys.argv[1:]:
        if os.fork() == 0:  # Ansible keeps its arguments and caches in globals
            os.dup2(os.open(f"{file}.err", os.O_WRONLY | os.O_CREAT), 2)
            command.main(["ansible-inventory", "--list", "-i", file, "--output", f"{file}.out"])
        os.wait()


if __name__ == "__main__":
    _main()
