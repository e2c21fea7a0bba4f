"""``validate`` warns about commands that would succeed without doing what they say."""

import json

from tests.support.command import preflight

_TASKS = {
    "shell: {cmd: rm, args: [-f, /tmp/*.log]}": "'/tmp/*.log' is not expanded",
    "shell: {cmd: mkdir, args: [~/films]}": "'~/films' is not expanded",
    "shell: {cmd: ls, env: {PATH: '$PATH:/opt/bin'}}": "write {{ env.PATH }}",
    "powershell: {script: dir, creates: 'a*'}": "write 'check_script'",
    "{uses: preflight/linux-git-sync, with: {repo: r, dest: ~a/b}}": "~ is not expanded",
    "{uses: preflight/git-sync, with: {repo: r, dest: $HOME/b}}": "$HOME is not expanded",
    "{uses: preflight/linux-git-sync, with: {repo: r, dest: '{{ env.HOME }}/~'}}": "",
    "shell: {cmd: find, args: [., -name, '*.log']}": "",
    "shell: {cmd: touch, args: ['{{ 2 * 3 }}']}": "",
    "shell: {cmd: cmd.exe, args: [/c, dir, '>', a]}": "",
    "shell: {cmd: sh, args: [-c, 'echo $1', sh, a]}": "",
}


def test_warns_at_each_trap_and_nowhere_else(tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n" + "".join(f"- {task}\n" for task in _TASKS))
    outcome = preflight(tmp_path, "validate", "site.yml", "--strict", "--output", "json")
    found = {error["line"]: error["message"] for error in json.loads(outcome.out)["errors"]}
    for line, (task, expected) in enumerate(_TASKS.items(), 2):
        assert expected in found.get(line, "") if expected else line not in found, (task, found)
