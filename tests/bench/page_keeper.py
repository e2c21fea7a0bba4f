"""Time the return of a kiosk's page in the Debian 13 lab.

Usage: python -m tests.bench.page_keeper [DESKTOP ...]
"""

import sys
import tempfile
import time
from pathlib import Path

from tests.e2e.debian13.full.test_page_keeper import kiosk, suffer_each_fault, wait_for_new_page


def main():
    for desktop in sys.argv[1:] or ("gnome", "labwc"):
        with (
            tempfile.TemporaryDirectory() as folder,
            kiosk(Path(folder), desktop) as (machine, site),
        ):
            site.wait_for_page()
            for fault in suffer_each_fault(machine, site):
                began = time.monotonic()
                wait_for_new_page(site, fault)
                print(f"{desktop}: {fault}: {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
