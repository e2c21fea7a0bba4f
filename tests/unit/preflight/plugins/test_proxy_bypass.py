"""Real HTTP clients reach a forward directly with a plugin's environment."""

import os
import shutil
import subprocess
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest

from preflight.plugins.launch import plugin_environment

CLIENTS = {"curl": ["curl", "-qsS"], "wget": ["wget", "--no-config", "-qO-"]}


class Route(BaseHTTPRequestHandler):
    """Acts as both the service and the proxy. Only a proxy is asked for a whole URL."""

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"direct" if self.path == "/" else b"proxy")


@pytest.fixture(scope="module")
def url():
    with HTTPServer(("127.0.0.1", 0), Route) as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


def route(client, url, environment):
    if shutil.which(client) is None:
        pytest.skip(f"{client} is not installed")
    environment = {"PATH": os.environ["PATH"], **environment}
    return subprocess.check_output([*CLIENTS[client], url], env=environment, text=True)


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("name", ["no_proxy", "NO_PROXY"])
@pytest.mark.parametrize("value", ["*", "* ", "a,*", "a ", "127.0.0.1 ", "127.0.0.1 ,a", " "])
def test_forward_bypasses_the_proxy(url, client, name, value):
    assert route(client, url, plugin_environment({"http_proxy": url, name: value})) == "direct"


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize(("value", "expected"), [("a", "proxy"), ("*", "direct"), ("* ", "direct")])
def test_other_hosts_follow_no_proxy(url, client, value, expected):
    environment = plugin_environment({"http_proxy": url, "no_proxy": value})
    assert route(client, url.replace("127.0.0.1", "localhost"), environment) == expected


def test_star_keeps_variables_that_only_look_like_a_proxy():
    environment = plugin_environment({"HTTPS_PROXY": "a", "CMS_PROXY": "b", "no_proxy": "*"})
    assert ("HTTPS_PROXY" in environment, environment["CMS_PROXY"]) == (False, "b")
