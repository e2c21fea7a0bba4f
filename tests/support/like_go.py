"""A plugin that mimics the observed behaviour of the Go SDK for protocol 2 or 3.

It crashes on non-integer ids, decodes numeric args as floats, omits empty members and serves each
request on its own thread. On cancellation, it cancels its pending operation, waits up to two
seconds for that response, then returns a normal result with an ``error``.
"""

from __future__ import annotations

import sys
from pathlib import Path

_SCRIPT = """\
#!{python} -IS
import base64, json, os, queue, sys, threading

VERSION = {version}
mutex = threading.Lock()
waiting, serving = dict(), dict()
count = 0
ready = ended = False

class Cancelled(Exception):
    pass

def write(frame):
    with mutex:
        sys.stdout.write(json.dumps(dict(frame, jsonrpc="2.0")) + "\\n")
        sys.stdout.flush()

def op(call, method, **params):
    global count
    count += 1
    id, waiting[count] = count, call
    write(dict(id=id, method=method, params=params))
    answer = call.get()
    if ended:
        raise Cancelled("plugin connection closed")
    if answer is None:
        write(dict(method="cancel", params=dict(id=id)))
        try:
            call.get(timeout=2)
        except queue.Empty:
            pass
        raise Cancelled("context canceled")
    if answer.get("error"):
        raise RuntimeError("rpc error %(code)d: %(message)s" % answer["error"])
    return answer["result"]

def check(call, args):
    write(dict(method="output", params=dict(line="looking at " + args["path"])))
    got = op(call, "run_command", script=args.get("script") or "cat " + args["path"])
    return dict(needs_change=got["stdout"] != args["text"])

def apply(call, args):
    if args["text"] == "bad":
        raise ValueError("no room")
    data = base64.b64encode(args["text"].encode()).decode()
    op(call, "put_file", path=args["path"], data=data)
    return dict(message="written")

def serve(id, method, params, call):
    try:
        result = dict(check=check, apply=apply)[method](call, params.get("args") or dict())
    except Exception as exc:
        result = dict(error=str(exc), **(dict(needs_change=False) if method == "check" else dict()))
    del serving[id]
    write(dict(id=id, result=result))

def refuse(id, code, message):
    write(dict(id=id, error=dict(code=code, message=message)))

def initialize(id, params):
    global ready
    high = params["protocol_version"]
    low = params["min_protocol_version"] if VERSION == 2 else high
    if ready:
        refuse(id, -32011, "initialize called more than once")
    elif not low <= VERSION <= high:
        refuse(id, -32010, "plugin protocol: no version in common")
    else:
        ready = True
        result = dict(protocol_version=VERSION, name="probe", version="0.1.0")
        if VERSION == 2:
            result["min_protocol_version"] = 2
        write(dict(id=id, result=result))

for line in sys.stdin:
    if line.isspace():
        continue
    frame = json.loads(line, parse_int=float)
    id = frame.get("id") or 0.0
    if not isinstance(id, float) or not id.is_integer():
        os._exit(1)
    id, method, params = int(id), frame.get("method"), frame.get("params") or dict()
    if method == "initialize":
        initialize(id, params)
    elif method and id and not ready:
        refuse(id, -32011, 'method "%s" called before initialize completed' % method)
    elif method == "cancel":
        call = serving.get(int(params["id"]))
        if call is not None:
            call.put(None)
    elif method and id and method not in ("check", "apply"):
        refuse(id, -32601, "method not found: " + method)
    elif method and id:
        serving[id] = queue.SimpleQueue()
        threading.Thread(target=serve, args=(id, method, params, serving[id])).start()
    elif id:
        waiting.pop(id).put(frame)
ended = True
for call in list(serving.values()):
    call.put(None)
"""


def write_go_style_plugin(folder: Path, version: int = 2) -> Path:
    """Write the plugin ``probe``, which accepts only ``version``, and return its directory."""
    folder.mkdir()
    path = folder / "preflight-plugin-probe"
    path.write_text(_SCRIPT.format(python=sys.executable, version=version), encoding="utf-8")
    path.chmod(0o755)
    return folder
