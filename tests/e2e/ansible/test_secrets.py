"""No secret, Vault value or ``no_log`` value leaves the plugin ``ansible``."""

import base64
import textwrap

import pytest

SECRET, INLINE, IN_FILE, NO_LOG = "secret-0451", "inline-0452", "in-file-0453", "no-log-0454"
VALUES = SECRET, INLINE, IN_FILE, NO_LOG


def leaks(data: bytes) -> list[str]:
    forms = {value: (value.encode(), base64.b64encode(value.encode())[:12]) for value in VALUES}
    return [value for value in VALUES if any(form in data for form in forms[value])]


def files_with_leaks(*folders):
    files = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
    return {str(path): found for path in files if (found := leaks(path.read_bytes()))}


@pytest.mark.full_for("check")
@pytest.mark.parametrize("command", ["apply", "check"])
def test_private_values_reach_the_machine_and_nothing_else(site, command):
    site.secrets(door=SECRET)
    inline = textwrap.indent(site.vault(INLINE), "  ")
    site.write("roles/web/defaults/main.yml", f"inline: !vault |\n{inline}")
    site.write("roles/web/vars/main.yml", site.vault(f"nested: {{in_file: {IN_FILE}}}\n"))
    site.write("roles/web/templates/all.j2", "{{ door }} {{ inline }} {{ nested.in_file }}")
    with (site.folder / "ansible.cfg").open("a") as config:
        config.write("log_path=ansible.log\nfact_caching=jsonfile\nfact_caching_connection=facts\n")
    hidden = "{{ 'no-log-' ~ '0454' }}"
    site.role(
        {"template": "src=all.j2 dest=THERE/all"},
        {"set_fact": {"kept": "{{ inline }}", "cacheable": True}},
        {"debug": {"msg": "{{ door }} {{ inline }} {{ nested.in_file }}"}},
        {"raw": f"echo {hidden} | tee THERE/raw", "no_log": True},
        {"copy": {"content": hidden, "dest": "THERE/copy"}, "no_log": True},
        {"fetch": {"src": "THERE/raw", "dest": f"{site.outside}/fetched"}, "no_log": True},
        {"command": "echo {{ item }}", "loop": [hidden], "no_log": True},
        {"fail": {"msg": hidden}, "no_log": True},
        vars={"door": "secret:door"},
        show_diff=True,
    )
    trace = site.folder / "trace.ndjson"

    site.results(command, "--trace-wire", str(trace), code=1 if command == "apply" else 0)

    if command == "apply":
        made = {"all": f"{SECRET} {INLINE} {IN_FILE}", "raw": f"{NO_LOG}\n", "copy": NO_LOG}
        assert site.made() == made
    # The newest Ansible redacts Vault values by itself.
    assert {"  ****** ****** ******", "  ****** $REDACTED$ $REDACTED$"} & set(site.lines())
    assert leaks(str(site.events).encode()) == []
    assert "run_command" in trace.read_text()
    assert files_with_leaks(site.folder, site.temporary) == {}
    assert not (site.folder / "facts").exists()
    assert not (site.folder / "ansible.log").exists()
