"""The undocumented parts of pywinrm that the adapter relies on."""

from contextlib import closing

import requests

from preflight.project.inventory.hosts import Host
from preflight.targets.winrm import client, envelopes
from preflight.targets.winrm.config import config_for
from tests.support.windows.targets import inventory_entry
from tests.support.wsman.server import wsman


def test_pywinrm_uses_our_session_and_timeouts(tmp_path, monkeypatch):
    sent, send = [], requests.Session.send

    def record(session, request, **options):
        media_type = request.headers["Content-Type"].partition(";")[0]
        sent.append((session.trust_env, options["timeout"], media_type))
        return send(session, request, **options)

    monkeypatch.setattr(requests.Session, "send", record)
    with wsman(tmp_path, fake_agent=True) as server:
        config = config_for(Host(**inventory_entry(server, timeout=100)))
        with closing(client.Client(config)) as connection:
            connection.log_in()
            assert envelopes.shell_id(connection.send(envelopes.create(20))) in server.shells.open
        assert server.connections == 1
    assert sent == [
        (False, (10, 110), "application/soap+xml"),
        (False, (10, 110), "multipart/encrypted"),
    ]
