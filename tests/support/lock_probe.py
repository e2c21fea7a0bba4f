"""A program that tests the resource locks between two processes, on POSIX or in Wine."""

# The parent holds a file's lock. A child tells for each path whether it would have to wait.
LOCKS_BETWEEN_PROCESSES = '''
import asyncio, os, subprocess, sys
from preflight.interfaces.resources import path_resource
from preflight.run.task.locks import lock_resources

CHILD = """
import asyncio, sys
from preflight.interfaces.resources import path_resource
from preflight.run.task.locks import lock_resources
async def lock(path):
    async with lock_resources(sys.argv[1], [path_resource(path)], print):
        pass
async def main():
    for path in ("/srv", "/srv/a", "/srv/a/x", "/srv/b", "/opt"):
        task = asyncio.create_task(lock(path))
        await asyncio.sleep(0)
        print("free" if task.done() else "waits")
        task.cancel()
asyncio.run(main())
"""

async def main():
    machine = f"probe {os.getpid()}"
    async with lock_resources(machine, [path_resource("/srv/a")], print):
        for path in ("/srv/b", "/opt/b"):  # releasing these must leave /srv locked
            async with lock_resources(machine, [path_resource(path)], print):
                pass
        found = subprocess.check_output([sys.executable, "-c", CHILD, machine], text=True).split()
    assert found == ["waits", "waits", "waits", "free", "free"], found
    print("as expected")
asyncio.run(main())
'''
