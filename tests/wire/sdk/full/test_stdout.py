"""The expensive tests of ``../test_stdout.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn

NOISE = {
    "print": "print('noise')",
    "sys.stdout.write": "sys.stdout.write('noise'); sys.stdout.flush()",
    "sys.__stdout__": "sys.__stdout__.write('noise\\n')",
    "os.write": "os.write(1, b'noise')",
    "os.system": "os.system('echo noise')",
    "subprocess": "subprocess.run(['echo', 'noise'])",
    "logging": "import logging; logging.basicConfig(stream=sys.stdout); logging.error('noise')",
    "C printf": "import ctypes; c = ctypes.CDLL(None); c.printf(b'noise\\n'); c.fflush(None)",
    "fork": "pid = os.fork(); pid or (print('noise', flush=True), os._exit(0)); os.waitpid(pid, 0)",
}


@pytest.mark.parametrize("noise", NOISE.values(), ids=NOISE.keys())
def test_print_goes_to_stderr(spawn: Spawn, noise: str) -> None:
    host = spawn(noise)
    host.check()
    assert host.frame() == {"jsonrpc": "2.0", "id": 2, "result": {"needs_change": False}}
    host.err.wait_for(b"noise")
    host.close_stdin()
    assert b"noise" not in host.out.wait_end()
