"""The expensive tests of ``../test_host_variables.py``."""

import pytest

from tests.support.command import preflight


def validate(folder, own, playbook, read, *flags):
    hosts = ", ".join(f"{{name: {name}, transport: local, vars: {{{own}}}}}" for name in "ab")
    (folder / "preflight.yml").write_text(
        f"inventory: {{vars_dir: ., vars: {{shared: 1}}, hosts: [{hosts}]}}"
    )
    (folder / "page.j2").write_text(f"{{{{ {read} }}}}")
    (folder / "site.yml").write_text(
        f"vars: {{{playbook}}}\ntasks:\n- assert: {{that: target.name}}\n"
        f"- {{tags: [page], file: {{dest: {folder}/page, content_template: page.j2}}}}"
    )
    result = preflight(folder, "check" if flags else "validate", "site.yml", *flags)
    assert result.code == 0 or "secret:" in playbook, result
    return " ".join((result.out + result.err).split())


@pytest.mark.parametrize(
    ("own", "playbook", "read", "flags", "count"),
    [
        ("x: 1", "x: 2", "x", (), 1),
        ("x: 1", "x: 2, z: '{{ x }}'", "z", (), 1),
        ("x: {a: 1}", "x: {a: 2}", "x.a", (), 1),
        ("x: 1", "x: 2", "x", ("--tags", "page"), 1),
        ("x: 'secret:a'", "x: 'secret:b'", "x", (), 1),
        ("x: old", "x: 'secret:b'", "x", (), 0),
        ("x: 1", "x: 1, shared: 2", "x + shared", (), 0),
        ("x: 1", "x: 2", "shared", (), 0),
        ("x: {a: 1}", "x: {a: 2, b: 2}", "x.b", (), 0),
        ("x: 1", "x: 2", "x", ("-e", "x=2"), 0),
        ("x: 1", "x: 2", "x", ("--skip-tags", "page"), 0),
    ],
)
def test_warns_once_if_a_task_reads_another_value(tmp_path, own, playbook, read, flags, count):
    output = validate(tmp_path, own, playbook, read, *flags)
    assert output.count("overrides the value set for a") == count, output


def test_host_vars_count_as_the_machines_own(tmp_path):
    (tmp_path / "host_vars").mkdir()
    (tmp_path / "host_vars/b.yml").write_text("x: 1")
    assert "site.yml: vars.x overrides the value set for b:" in validate(tmp_path, "", "x: 2", "x")
