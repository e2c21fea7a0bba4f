"""A machine that is switched off during a pass has not failed."""

import json
from concurrent.futures import ThreadPoolExecutor, wait

from tests.support.command import preflight
from tests.support.sshd import sshd


def test_a_pass_that_loses_its_connection_leaves_the_results_in_place(tmp_path):
    with ThreadPoolExecutor() as pool:
        with sshd() as server:
            login = {"port": server.port, "private_key": str(server.key_file), "username": "plain"}
            hosts = [{"name": "pc", "address": "127.0.0.1", **login}]
            (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
            guards = ["mkdir ~/applied || exec sleep 987", "true"]
            tasks = [
                {"shell": {"script": "true", "unless": ["sh", "-c", guard]}} for guard in guards
            ]
            (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
            applied = preflight(tmp_path, "apply", "site.yml", "-t", "pc")
            assert applied.code == 0, applied
            watching = pool.submit(preflight, tmp_path, "watch")
            while not any(each.command.startswith("sleep 987") for each in server.ops()):
                assert not wait([watching], timeout=0.05).done, watching.result()
        assert watching.result().code == 1
    (target,) = json.loads(preflight(tmp_path, "status", "--output", "json").out)
    assert target["configuration"] == "up_to_date", (target["reasons"], watching.result())
