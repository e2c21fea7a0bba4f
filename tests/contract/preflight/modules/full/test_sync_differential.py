"""The expensive tests of ``../test_sync_differential.py``."""

import os
import shutil
import subprocess
from random import Random

import pytest

from tests.contract.preflight.modules.test_sync_differential import INPUTS
from tests.support.folders import write_tree


def set_random_permissions(random, paths):
    is_folder = paths[0].is_dir()
    uid, gid = random.choice([0, 0, 1201]), random.choice([0, 0, 1202, 1203])
    modes = [0o755, 0o2775, 0o700] if is_folder else [0o644, 0o600, 0o755, 0o664, 0o4755, 0o2755]
    mode = random.choice(modes)
    rules = (
        ["d:u:1204:rw", "d:g:1205:r,d:o::-", "d:g::rwx"] if is_folder else ["u:1206:rw", "g:7:r"]
    )
    rule = random.choice([*rules, None, None])
    for path in paths:
        os.chown(path, uid, gid)
        path.chmod(mode)
    if rule:
        subprocess.run(["setfacl", "-m", rule, *paths], check=True)


def permissions_in(root):
    listing = subprocess.check_output(["getfacl", "-Rn", "."], cwd=root, text=True)
    return sorted(listing.split("\n\n"))


@pytest.mark.skipif(os.getuid() != 0 or not shutil.which("setfacl"), reason="needs root and acl")
@pytest.mark.parametrize("seed", range(INPUTS))
async def test_permissions_are_what_file_sets(bench, tmp_path, seed):
    random = Random(seed)
    old = {".": None, "sub": None, "old": b"0", "sub/old": b"0", "sub/same": b"1"}
    dest, expected = write_tree(tmp_path / "dest", old), write_tree(tmp_path / "expected", old)
    for name in old:
        set_random_permissions(random, [dest / name, expected / name])
    names = random.sample(["old", "new", "sub/old", "sub/new", "sub/same", "sub/made/new"], 3)
    write_tree(tmp_path / "src", dict.fromkeys(names, b"1"))
    choices = {"mode": ["0640", "0755", "4750"], "owner": [0, 1207], "group": [0, 1208]}
    args = {key: random.choice(values) for key, values in choices.items() if random.random() < 0.3}

    await bench.apply("sync", src="src", dest=str(dest), **args)
    for name in names:
        await bench.apply("file", content="1", dest=str(expected / name), **args)

    def of_files(root):  # only sync gives folders to the owner
        return [text for text in permissions_in(root) if text.split("\n")[0][8:] in names]

    assert len(of_files(dest)) == len(names)
    assert of_files(dest) == of_files(expected), args
