"""``file_key`` parses a content once for the same request, which matters in a large file."""

from preflight.module_support.paths.inspection import PathState
from preflight.modules.file_key import FileKeyModule
from preflight.modules.settings_files import json_keys


def test_only_the_same_request_on_the_same_content_is_not_parsed_again(monkeypatch):
    module, parsed, real_edit = FileKeyModule(), [], json_keys.edit
    monkeypatch.setattr(json_keys, "edit", lambda *args: parsed.append(args) or real_edit(*args))

    def edit(content, **params):
        task = module.bind({"path": "/a.json", **params})
        return module.edit(task, PathState(kind="file", content=content), None).content

    assert edit(b'{"a": 0}', values={"a": 1}) == edit(b'{"a": 0}', values={"a": 1}) == b'{"a": 1}'
    assert len(parsed) == 1
    assert edit(b'{"a": 0}', values={"a": True}) == b'{"a": true}'
    assert edit(b'{"a": 0, "b": 0}', values={"a": True}) == b'{"a": true, "b": 0}'
    assert edit(b'{"a": 0, "b": 0}', values={"a": True}, remove=["b"]) == b'{"a": true}'
