"""Measure the browser's memory over 500 refreshes.

Usage: python -m tests.bench.page_refresh [STEP], with STEP refreshes before each of five readings.
"""

import sys
import tempfile
from pathlib import Path

from tests.e2e.debian13.full.test_page_keeper import kiosk
from tests.support.waiting import wait_until

MEMORY = """for pid in $(preflight-app processes browser); do
  cat /proc/$pid/smaps_rollup 2>/dev/null || true
done | awk '/^Pss_Anon:/ { sum += $2 } END { print int(sum / 1024) }'"""
TABS = """curl -s 127.0.0.1:9222/json | grep -c '"type": "page"'"""
HURRY = "sed -i 's/^refresh_seconds=5/refresh_seconds=0.5/' /etc/preflight/browser.sh"


def main(step=100):
    inputs = {"refresh_seconds": 5, "next_urls": ["http://localhost:8080/next"]}
    with (
        tempfile.TemporaryDirectory() as folder,
        kiosk(Path(folder), args=["--remote-debugging-port=9222"], **inputs) as (machine, site),
    ):
        site.wait_for_page()
        machine.run(f"{HURRY}; preflight-app restart browser")
        for count in range(step, 5 * step + 1, step):
            wait_until(lambda count=count: len(site.loads) > count, timeout_s=300, poll_s=0.5)
            print(f"{count}: {machine.run(MEMORY)} MB, {machine.run(TABS)} tab", flush=True)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
