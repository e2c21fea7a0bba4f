"""A value that Ansible Vault encrypted is undefined until a stronger place replaces it."""

import pickle

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import all_errors, all_warnings
from preflight.errors import ConfigError, PreflightError
from preflight.project.playbook.roles import visible_in
from preflight.request import Request
from preflight.templating.renderer import Renderer
from preflight.templating.scope import Scope

VAULT = '!vault "$ANSIBLE_VAULT;1.1;AES256\\n3031"'
PASSWORD = f"password: {VAULT}"
MAP = f"a: {{host: h, {PASSWORD}}}"
HOST, OURS = "host_vars/pi.yml", "ours/host_vars/pi.yml"
DEFAULTS, VARS = "roles/r/defaults/main.yml", "roles/r/vars/main.yml"
CONFIG = "inventory: {hosts_file: hosts, vars_dir: [., ours]}\n"
SECRET = "{{ env.PW }}"
READS = "{{ password | default(1) }} {{ a | default(1) }}"


@pytest.fixture
def site(tmp_path):
    def load(files, variables="", reads="x"):
        task = f"{{file: {{dest: /tmp/x, mode: '0600', content: \"{reads}\"}}}}"
        basis = {
            "preflight.yml": CONFIG,
            "hosts": "pi ansible_host=127.0.0.1\n",
            "site.yml": f"vars: {{{variables}}}\ntasks: [uses: r]\n",
            "roles/r/action.yml": f"tasks: [{task}]\n",
            OURS: "",
        }
        for name, text in (basis | files).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        return prepare(Request(playbook=tmp_path / "site.yml"))

    return load


def render(ready, text):
    (plan,) = ready.plans
    variables = visible_in(plan.tasks[0].action, plan.vars).vars
    in_worker = pickle.loads(pickle.dumps(variables))
    return Renderer(Scope(vars=in_worker, env={"PW": "new"})).value(text)


def test_warning_stays_while_one_target_lacks_the_value(site):
    hosts = "pi ansible_host=127.0.0.1\nother ansible_host=127.0.0.1 ansible_port=2\n"
    files = {"hosts": hosts, "group_vars/all.yml": PASSWORD, OURS: f"password: '{SECRET}'"}
    ready = site(files, reads=READS)
    assert [warning.name for warning in all_warnings(ready)] == ["ansible_vault"]


def test_value_in_the_inventory_file_is_reported_at_its_line(site):
    (warning,) = all_warnings(
        site({"hosts": f"all:\n  hosts:\n    pi:\n      {PASSWORD}\n"}, reads=READS)
    )
    assert (warning.name, warning.line) == ("ansible_vault", 4)


def test_encrypted_login_is_reported_without_a_playbook(site):
    ready = site({HOST: f"ansible_{PASSWORD}"})
    assert [warning.name for warning in ready.project.warnings] == ["ansible_vault"]
    assert len(all_warnings(ready)) == 1


def test_playbook_replaces_one_key_of_a_map(site):
    ready = site({HOST: MAP}, f"a: {{password: '{SECRET}'}}", reads="{{ a.host }}{{ a.password }}")
    assert [*all_errors(ready), *all_warnings(ready)] == []
    assert render(ready, "{{ a }}") == {"host": "h", "password": "new"}


@pytest.mark.parametrize("place", [HOST, DEFAULTS])
def test_only_the_encrypted_key_is_undefined(site, place):
    ready = site({place: MAP}, reads="{{ a.host }}{{ a.password }}")
    assert render(ready, "{{ a.host }} {{ a.password is defined }}") == "h false"
    (error,) = all_errors(ready)
    assert "vars.a.password is encrypted with Ansible Vault" in error.message
    (warning,) = all_warnings(ready)
    assert warning.message.startswith("a.password is encrypted")


@pytest.mark.parametrize(
    ("files", "text"),
    [
        ({HOST: PASSWORD, DEFAULTS: "password: weak"}, "{{ password }}"),
        ({VARS: PASSWORD, DEFAULTS: "password: weak"}, "{{ password }}"),
        ({HOST: MAP, DEFAULTS: "a: {password: weak}"}, "{{ a.password }}"),
        ({HOST: MAP, "group_vars/all.yml": "a: {password: weak}"}, "{{ a.password }}"),
        ({HOST: MAP}, "{{ a }}"),
        ({HOST: MAP}, "{{ a | to_yaml }}"),
        ({HOST: MAP}, "{{ a | dict2items }}"),
        ({HOST: MAP}, "{{ a.values() | join }}"),
        ({HOST: f"a: {{pins: [1, {VAULT}]}}"}, "{{ a.pins | length }}"),
        (
            {DEFAULTS: f"a: [{{name: n, {PASSWORD}}}]"},
            "{{ a | selectattr('password', 'defined') }}",
        ),
    ],
)
def test_it_is_never_replaced_by_a_weaker_value_nor_left_out(site, files, text):
    with pytest.raises(PreflightError, match="is encrypted with Ansible Vault"):
        render(site(files), text)


def test_vars_of_the_project_still_stand_in_but_with_the_warning(site):
    config = f"{CONFIG}vars: {{password: '{SECRET}', a: {{password: '{SECRET}'}}}}"
    ready = site({"preflight.yml": config, HOST: f"{PASSWORD}\n{MAP}"}, reads=READS)
    assert render(ready, "{{ password }} {{ a.password }}") == "new new"
    assert [warning.name for warning in all_warnings(ready)] == ["ansible_vault"] * 2


def test_playbook_with_the_tag_is_told_what_to_write(site):
    with pytest.raises(ConfigError, match=r"secret encrypt NAME.*secret:NAME"):
        site({}, PASSWORD)


WHOLE_FILE = "$ANSIBLE_VAULT;1.1;AES256\n3031\n"


@pytest.mark.parametrize("place", ["group_vars/all/vault.yml", HOST, DEFAULTS])
def test_undefined_variable_may_be_in_an_encrypted_file(site, place):
    ready = site({place: WHOLE_FILE}, "password: '{{ vault_password }}'", "{{ vault_password }}")
    (error,) = all_errors(ready)
    assert f"{place}, which is encrypted with Ansible Vault" in error.message
    assert "secret:NAME in a file that Ansible does not read" in error.message
    assert "pass -e" not in error.message


def test_encrypted_file_of_another_host_is_not_blamed(site):
    hosts = "pi ansible_host=127.0.0.1\nother ansible_host=127.0.0.2 x=1\n"
    ready = site({"hosts": hosts, "host_vars/other.yml": WHOLE_FILE}, reads="{{ x }}")
    (error,) = all_errors(ready)
    assert "vars.x is not defined on pi: set it for pi in hosts" in error.message


def test_warning_about_an_encrypted_file_says_how_to_end_it(site):
    (warning,) = all_warnings(site({HOST: WHOLE_FILE}, reads=READS))
    assert "a default may take the place" in warning.message
    setting = "warnings: {ansible_vault: ignore}"
    assert setting in warning.message
    assert site({"preflight.yml": CONFIG + setting}).project.warning_levels == {
        "ansible_vault": "ignore"
    }
