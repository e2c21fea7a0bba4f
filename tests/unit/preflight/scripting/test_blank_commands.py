"""A blank variable in a path that a command deletes."""

import json

import pytest

from preflight.run.inputs.blank_paths import _marked
from preflight.scripting.blank_commands import blank_path_in
from preflight.templating.scope import Scope
from preflight.templating.template import render
from tests.support.command import preflight

CLEAR = "rm -rf /m/{{ room }}/*"


def blank_name(params, room, *, powershell=False):
    scope = Scope(vars={"room": room, "other": "", "path": "/m/{{ room }}"})
    params = {"script": params} if isinstance(params, str) else params
    marked = _marked(params, render(params, scope), scope)
    found = blank_path_in(marked, powershell=powershell)
    return found and found.name


@pytest.mark.parametrize("room", [None, ""])
@pytest.mark.parametrize(
    "params",
    [
        CLEAR,
        "rm -rf {{ room }}/*",
        'date\nsudo -u a /bin/rm -r \\\n  "{{ path }}"\n',
        "rm -rf /m/{{ room | quote }}",
        "rm -rf {{ path | quote }}/*",
        'rm -rf "$(pwd)/{{ room }}"',
        "if [ -d /m/{{ room }} ]; then " + CLEAR + "; fi",
        '[ -n "{{ other }}" ] || echo "{{ room }}"; ' + CLEAR,
        'dir={{ room }}; rm -rf "/m/${dir}"',
        "cd /m/{{ room }} && rm -rf *",
        'for f in /tmp/a /m/{{ room }}/*; do rm -rf "$f"; done',
        'cd /m/{{ room }}; for f in *; do rm -rf "$f"; done',
        "if [ -n {{ room }} ]; then rm -rf /m/{{ room }}; fi",
        "dir={{ room }}; test -n $dir && rm -rf /m/$dir",
        "rm -rf /m/{{ room }}*",
        "rm -f /m/{{ room }}/*.mp4",
        "rm /m/{{ room }} --recursive",
        "rm -fR /m/{{ room }}/cache",
        "cd /m/{{ room }} && rm -f ?.mp4",
        'for f in /m/{{ room }}/*; do rm "$f"; done',
        "chown -R a:a /m/{{ room }}",
        "find /m/{{ room }} -mtime +3 -delete",
        "find /m/{{ room }} -print0 | xargs -0 rm",
        "rsync -a --delete /new/ /m/{{ room }}/",
        {"cmd": "rm", "args": ["-rf", "{{ path }}"]},
        {"cmd": "sh", "args": ["-c", CLEAR]},
        {"script": "rm -rf ./*", "working_dir": "{{ path }}"},
        {"script": 'rm -rf "/m/$ROOM"', "env": {"ROOM": "{{ room }}"}},
        {"script": 'rm -rf "/m/$1"', "args": ["{{ room }}"]},
    ],
)
def test_finds_the_blank_value(params, room):
    assert blank_name(params, room) == "room"
    assert blank_name(params, "lobby") is None


@pytest.mark.parametrize(
    "params",
    [
        '[ -n "{{ room }}" ] && ' + CLEAR,
        "[ -n {{ room | quote }} ] && " + CLEAR,
        "[ -z {{ room }} ] || " + CLEAR,
        "dir={{ room }}; [[ -n $dir ]] && rm -rf /m/$dir",
        "for f in {{ room }}; do rm -rf /m/$f; done",
        'for f in /m/{{ room }}/*; do ls "$f"; done; for f in /tmp/*; do rm "$f"; done',
        "rm -f /m/{{ room }}*.log",
        "rm -f /run/{{ room }}/player.pid /tmp/*.log",
        "cd /run/{{ room }} && rm --force player.pid",
        {"cmd": "shred", "args": ["--remove", "{{ path }}/key"]},
        "test -z {{ room | quote }} && exit\n" + CLEAR,
        'dir="{{ room }}"\nif [ "x$dir" != x ]; then rm -rf "/m/$dir"; fi',
        'dir="{{ room }}"; : "${dir:?}"; rm -rf "/m/$dir"',
        "{% if room %}" + CLEAR + "{% endif %}\ndate",
        "rm -rf /m/{{ room | default('') }}/*",
        "rm -rf /m/{{ room | default('') | quote }}/*",
        "rm -f /m/a{{ room }} {{ room }}",
        "sed 's/old/{{ room }}/' a; curl http://host/{{ room }}; rm /a",
        "cp x {{ room }}/usr/bin; chmod 755 {{ room }}/usr/bin/x",
        "find /m -path '*/{{ room }}/*' -delete",
        "cd /m/{{ room }}; rm /tmp/a $HOME/a",
        "cd /m/{{ room }}; chown -R kiosk /srv; find /tmp -name a -delete",
        "# " + CLEAR + "\necho '" + CLEAR + "'\ncat <<EOF\n" + CLEAR + "\nEOF",
        "#!/usr/bin/env python3\n" + CLEAR,
        {"script": CLEAR, "unless": ["test", "-z", "{{ room }}"]},
    ],
)
def test_allows_a_correct_command(params):
    assert blank_name(params, "") is None


@pytest.mark.parametrize(
    ("script", "name"),
    [
        (r'Remove-Item -Recurse "C:\m\{{ room }}\*"', "room"),
        (r'$dir = "C:\m\{{ room }}"; if (Test-Path $dir) { rmdir $dir -r }', "room"),
        (r"Get-ChildItem C:\m\{{ room }} | Remove-Item", "room"),
        (r"cmd /c rd /s /q C:\m\{{ room }}", "room"),
        (r"Remove-Item C:\m\{{ room }}\*.mp4", "room"),
        (r"cmd /c del /q C:\m\{{ room }}", "room"),
        (r"cmd /c del /q C:\m\{{ room }}\player.pid", None),
        (r"Remove-Item -Force C:\m\{{ room }}\player.pid", None),
        (r"if ('{{ room }}') { Remove-Item -Recurse C:\m\{{ room }} }", None),
        (r"$r = '{{ room }}'; if (-not $r) { exit }; Remove-Item -Recurse C:\m\$r", None),
        (r"Copy-Item a C:\m\{{ room }}", None),
    ],
)
def test_reads_powershell(script, name):
    assert blank_name(script, "", powershell=True) == name


@pytest.mark.parametrize("ignored", [[], ["blank_path"]])
def test_item_of_a_loop_is_refused_unless_the_task_allows_it(tmp_path, ignored):
    (video := tmp_path / "m/shop/a.mp4").parent.mkdir(parents=True)
    video.touch()
    task = {
        "shell": {"script": f"rm -rf {tmp_path}/m/{{{{ item }}}}/*"},
        "for_each": ["lobby", "{{ facts.hostname[:0] }}"],
        "ignore_warnings": ignored,
    }
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))
    for command in ("check", "apply"):
        outcome = preflight(tmp_path, command, "site.yml")
        assert ("item is blank" in outcome.out + outcome.err) == (not ignored)
    assert (outcome.code, video.exists()) == ((0, False) if ignored else (1, True))


@pytest.mark.parametrize(
    ("keys", "flags", "code"),
    [({}, [], 2), ({"when": "room"}, [], 0), ({"tags": ["clear"]}, ["--skip-tags", "clear"], 0)],
)
def test_known_blank_value_is_refused_before_the_run(tmp_path, keys, flags, code):
    clear = {"shell": {"script": f"rm -rf {tmp_path}/m/{{{{ room }}}}/*"}, **keys}
    playbook = {"vars": {"room": None}, "tasks": [{"debug": {"msg": "first"}}, clear]}
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text(json.dumps(playbook))
    assert preflight(tmp_path, "apply", "site.yml", *flags).code == code
