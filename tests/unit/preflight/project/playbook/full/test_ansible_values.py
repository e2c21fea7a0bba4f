"""The expensive tests of ``../ci/test_ansible_values.py``."""

import re

from tests.support.site import Site

# A task, what its advice must say, and what would do harm.
ADVICE = [
    ("file: {dest: /a, state: file}", "Ansible never creates", "by default"),
    ("file: {path: /a, mode: '0600'}", "created empty", "remove it"),
    ("file: {dest: /a, state: touch}", "keeps its time", "stat"),
    ("file: {src: /b, dest: /a, state: hard}", "run ln", "symlink"),
    ("file: {dest: /a, content: b, force: yes}", "remove it", "create_only"),
    ("file: {dest: /a, content: b, force: no}", "create_only: true", "remove it"),
    ("directory: {path: /a, state: link}", "use the module 'symlink'", "ensure"),
    ("directory: {path: /a, state: touch}", "use the module 'file'", "ensure"),
    ("symlink: {path: /a, to: b, state: hard}", "run ln", "ensure"),
    ("file_line: {path: /a, line: b, insertafter: EOF}", "remove it", "`after"),
    ("file_line: {path: /a, line: b, insertbefore: EOF}", "remove it", "`before"),
    ("file_line: {path: /a, line: b, insertafter: BOF}", "before: '*'", "`after"),
    ("file_line: {path: /a, line: b, insertafter: ^a}", "fails if no line matches", "remove it"),
    ("file_line: {path: /a, line: b, backrefs: yes}", "whole line", "remove it"),
    ("file_line: {path: /a, regex: a, replace: b, after: c}", "whole file", "remove one"),
    ("blockinfile: {path: /a, marker: '# {mark} A'}", "its own marker", "remove it"),
    ("service: {name: a, daemon-reload: yes}", "reloads systemd", "valid names"),
    ("service: {name: a, scope: system}", "remove it", "user: NAME"),
    ("service: {name: a, scope: global}", "systemctl --global", "user: NAME"),
    ("service: {name: a, masked: yes}", "to disabled", "stopped"),
    ("system_package: {packages: [a], allow_downgrade: yes}", "'version'", "valid names"),
    ("system_package: {packages: [a], state: build-dep}", "apt-get build-dep", "ensure"),
    ("system_package: {packages: [a], state: fixed}", "--fix-broken", "ensure"),
    ("system_package: {deb: 'https://example.org/a.deb'}", "'download'", "valid names"),
    ("user: {name: a, home: /b, move_home: no}", "usermod --home", "remove it"),
    ("cron: {name: a, job: b}", "'* * * * *'", "remove it"),
    ("cron: {name: a, job: b, minute: 5}", "* for each", "remove it"),
    ("cron: {name: a, job: b, schedule: '@daily', env: no}", "remove it", "variable"),
    ("download: {url: 'https://example.org/a', dest: /a, force: no}", "remove it", "checksum"),
    ("authorized_key: {user: a, key: 'https://example.org/a.keys'}", "a URL is not", "remove it"),
    ("apt_key: {url: a}", "'download'", "remove it"),
    ("shell: {argv: [ls, -l]}", "first entry", "did you mean"),
    ("reboot: {msg: a}", "remove it", "valid names"),
    ("reboot: {pre_reboot_delay: 5}", "sleep", "valid names"),
    ("reboot: {post_reboot_delay: 5}", "'wait'", "valid names"),
    ("reboot: {connect_timeout: 5}", "remove it", "valid names"),
    ("reboot: {test_command: a}", "'retries'", "valid names"),
]


def test_advice_fits_the_value(tmp_path):
    site = Site(tmp_path)
    wrong = []
    for task, advice, harm in ADVICE:
        site.write("site.yml", f"tasks: [{{{task}}}]")
        output = site.run("validate", "site.yml", code=2)
        if advice not in output or re.search(rf"{re.escape(harm)}(?!\w)", output):
            wrong.append((task, output))
    assert wrong == []
