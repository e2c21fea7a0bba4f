"""A plugin without the SDK that manages the files ``a`` and ``b`` in a target directory.

It conforms to the protocol except for ``FAULT``. It is an importable module because the conformance
kit starts it fifty times.
"""

import binascii
import json
import os

FAULT = ""
SCHEMA = {"type": "object", "required": ["folder"]}  # None for a plugin without one
LIMIT = 100_000
DENIED = object()
EXTENSIONS = (
    "params-schema",
    "become",
    "results",
    "outcomes",
    "validate",
    "file-errors",
    "copy",
    "run-data",
    "run-token",
    "mask",
    "forward",
)
BATCH = "preflight-tui/batch"
RECHECK = "preflight-tui/recheck"
TEXTS = {"a": b"first", "b": "second, with \u00e4".encode()}
buffer = bytearray()
ended = False
queue = []
state = {"ready": False, "op": 0}


def loads(line):
    return json.loads(line.decode())


def write(frame):
    if FAULT != "no jsonrpc":
        frame = dict(frame, jsonrpc="2.0")
    view = memoryview(json.dumps(frame, separators=(",", ":")).encode() + b"\n")
    while view:
        view = view[os.write(1, view) :]


def read():
    global ended
    while True:
        end = buffer.find(b"\n")
        if end >= 0:
            line = bytes(buffer[:end])
            del buffer[: end + 1]
        elif ended:
            line = bytes(buffer)
            buffer.clear()
            if not line:
                stop()
        else:
            chunk = os.read(0, 1 << 20)
            ended = not chunk
            buffer.extend(chunk)
            continue
        if FAULT == "crashes on a byte order mark" and line.startswith(b"\xef\xbb\xbf"):
            raise SystemExit("a byte order mark")
        line = line.removeprefix(b"\xef\xbb\xbf")
        if FAULT == "crashes on CRLF" and line.endswith(b"\r"):
            raise SystemExit("a carriage return")
        if len(line) - line.endswith(b"\r") > LIMIT:
            if FAULT == "crashes on a large line":
                raise SystemExit("too large")
            seen = loads(line)
            refuse(seen["id"], -32020, "too large")
        elif line.strip():
            try:
                frame = loads(line)
            except ValueError:
                if FAULT == "crashes on invalid JSON":
                    raise
                refuse(None, -32700, "no JSON")
                continue
            if isinstance(frame, dict):
                return frame
            refuse(None, -32600, "no object")


def stop():
    if FAULT == "does not exit":
        while True:
            import signal

            signal.pause()
    if FAULT == "leaves a child" and os.fork() == 0:
        for fd in (0, 1, 2):
            os.close(fd)
        import time

        time.sleep(60)
    os._exit(0)


def refuse(id, code, message):
    write({"id": id, "error": {"code": code, "message": message}})


def answer(id, result):
    if FAULT == "echoes ids as text":
        id = str(id)
    write({"id": id, "result": result})
    if FAULT == "answers twice" and state["ready"]:
        write({"id": id, "result": result})


class Cancelled(Exception):
    pass


def is_id(id):
    return isinstance(id, (int, str)) and not isinstance(id, bool)


def refusal(frame):
    id = frame["id"]
    if not is_id(id) and FAULT != "accepts any id":
        return None, -32600, "no id"
    if id in state.get("calls", ()) and FAULT != "accepts a duplicate id":
        return id, -32600, "in flight"
    method = frame["method"]
    if method == "initialize":
        if state["ready"] and FAULT != "accepts a second initialize":
            return id, -32011, "a second time"
        low = frame["params"].get("min_protocol_version", 0)
        if low > 2 and FAULT != "accepts any version":
            return id, -32010, "no common version"
    elif not state["ready"] and FAULT != "works before the handshake":
        return id, -32011, "before initialize"
    elif method not in METHODS:
        if FAULT == "answers unknown methods":
            return None
        return id, -32601, "unknown"
    return None


def op(call, method, **params):
    state["op"] += 1
    id = state["op"]
    write({"id": id, "method": method, "params": params})
    if FAULT == "does not wait for an operation" and method == "put_file":
        return {"result": {}}
    while True:
        frame = read()
        if "method" not in frame:
            if frame["id"] == id:
                return frame
        elif frame["method"] == "cancel":
            late = FAULT == "ignores a cancel at a later operation" and id > 1
            if frame["params"].get("id") == call and FAULT != "ignores a cancel" and not late:
                if FAULT != "does not forward a cancel":
                    write({"method": "cancel", "params": {"id": id}})
                raise Cancelled
        elif "id" in frame:
            refused = refusal(frame)
            if refused:
                refuse(*refused)
            else:
                queue.append(frame)


def output(text):
    write({"method": "output", "params": {"line": text}})


def get(call, path):
    frame = op(call, "get_file", path=path)
    if frame.get("error", {}).get("data") == {"kind": "denied"}:
        return DENIED
    return binascii.a2b_base64(frame["result"]["data"]) if "result" in frame else None


def put(call, path, data):
    op(call, "put_file", path=path, data=binascii.b2a_base64(data, newline=False).decode())


def check(call, args):
    if "folder" not in args:
        return {"needs_change": False, "error": "folder is needed"}
    folder = args["folder"]
    if FAULT == "a check that writes":
        put(call, "/var/checked", b"x")
    contents = {name: get(call, folder + "/" + name) for name in TEXTS}
    if DENIED in contents.values():
        return {"needs_change": False, "error": "denied"}
    if FAULT == "checks only one file":
        del contents["b"]
    needed = any(contents[name] != TEXTS[name] for name in contents)
    if FAULT == "cannot predict":
        return {"needs_change": True, "cannot_predict": True}
    if FAULT == "never converges":
        needed = True
    result = {"needs_change": needed, "message": "looked"}
    if FAULT == "a check without its result":
        del result["needs_change"]
    return result


def apply(call, args):
    if "folder" not in args:
        return {"error": "folder is needed"}
    output("writing")
    if FAULT == "apply returns a string":
        return "done"
    if FAULT == "prints":
        os.write(1, b"debug: here\n")
    if FAULT == "large frames":
        output("x" * 5000)
    try:
        for name in TEXTS:
            put(call, args["folder"] + "/" + name, TEXTS[name])
    finally:
        if FAULT == "unmarked clean-up":
            get(None, args["folder"] + "/lock")
            get(None, args["folder"] + "/owner")
    if FAULT == "appends on every apply":
        old = get(call, args["folder"] + "/log") or b""
        put(call, args["folder"] + "/log", old + b"applied\n")
    if FAULT == "denies its change":
        return {"changed": False}
    if FAULT == "changed is a string":
        return {"changed": "yes"}
    return {"message": "wrote"}


def recheck(call, args):
    checked = {"needs_change": True} if FAULT == "does not recheck" else check(call, args)
    return dict(apply(call, args), check=checked) if checked.get("needs_change") else checked


def batch(entry):
    def run(call, params):
        results = []
        for item in params["items"]:
            args = dict(params["common"], **item["args"])
            if FAULT == "ignores common args":
                args = item["args"]
            result = (recheck if params.get("recheck") else entry)(call, args)
            if FAULT == "stops at a bad item" and result.get("error"):
                break
            if FAULT == "batch results differ" and entry is check:
                result = {"needs_change": False}
            index = [] if FAULT == "non-integer batch index" else item["index"]
            results.append(dict(result, index=index))
        if FAULT == "loses the last item of an apply" and entry is apply:
            results.pop()
        write({"method": "progress", "params": {"id": call, "results": results[:1]}})
        return {"results": results[1:]}

    return run


def single(entry):
    return lambda call, params: entry(call, params.get("args") or {})


METHODS = {
    "check": single(check),
    "apply": single(apply),
    "check_batch": batch(check),
    "apply_batch": batch(apply),
    "configure": lambda *_: {},
    "validate": lambda *_: {},
    "initialize": None,
}


def initialize(frame):
    if FAULT == "output before the handshake":
        output("hello")
    result = {
        "protocol_version": 2,
        "min_protocol_version": 2,
        "name": "demo",
        "version": "1",
        "capabilities": [BATCH, RECHECK, *(f"preflight-tui/{name}" for name in EXTENSIONS)],
        "max_message_bytes": LIMIT,
        "params_schema": SCHEMA,
    }
    result.update(HANDSHAKE_OVERRIDES.get(FAULT, {}))
    answer(frame["id"], {name: value for name, value in result.items() if value is not None})
    state["ready"] = True


HANDSHAKE_OVERRIDES = {
    "wrong name": {"name": "other"},
    "wrong version": {"protocol_version": 5, "min_protocol_version": 4},
    "invalid capabilities": {"capabilities": "batch"},
    "invalid schema": {"params_schema": {"type": "objekt"}},
    "external schema reference": {"params_schema": {"$ref": "http://example.com/a"}},
    "schema rejects the params": {"params_schema": {"required": ["other"]}},
    "base protocol only": {"capabilities": [], "max_message_bytes": None},
}


def serve(frame):
    if "id" not in frame:
        if FAULT == "crashes on unknown notifications" and frame["method"] != "cancel":
            raise SystemExit("unknown")
        if FAULT == "crashes on an idle cancel" and frame["method"] == "cancel":
            raise SystemExit("unknown id")
        return
    refused = refusal(frame)
    if refused:
        return refuse(*refused)
    id, method = frame["id"], frame["method"]
    if method == "initialize":
        return initialize(frame)
    state["calls"] = (id,)
    while FAULT == "never answers a check" and method == "check":
        read()
    try:
        if FAULT == "works if an apply follows" and "apply_follows" in (frame.get("params") or {}):
            apply(id, frame["params"]["args"])
        result = METHODS.get(method, lambda *_: {})(id, frame.get("params") or {})
    except Cancelled:
        state["calls"] = ()
        refuse(id, -32800, "cancelled")
        while FAULT == "hangs after a cancel":
            read()
        return
    state["calls"] = ()
    answer(id, result)
    if FAULT == "output after the result":
        output("done")


def run():
    if FAULT == "hangs when run in parallel":
        import fcntl
        import sys

        lock = os.open(sys.argv[0], os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            while read():
                pass
    while True:
        entry = queue.pop(0) if queue else read()
        if entry.get("method"):
            serve(entry)
