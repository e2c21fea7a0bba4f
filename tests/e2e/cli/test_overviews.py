"""On a terminal, ``runs`` and ``facts`` print one short row for each run or target."""

from preflight_tui.command.parser import parse
from tests.support.site import Site, sh


def test_runs_and_facts_on_a_terminal(tmp_path, monkeypatch, capsys):
    site = Site(tmp_path)
    site.targets("a", "b")
    site.playbook(sh("test {{ target.name }} = a"))
    site.run("apply", "site.yml", code=1)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")

    def rows(command):
        args = parse([command], "preflight")
        assert args.handler(args) == 0
        return capsys.readouterr().out.splitlines()[1:]

    (run,) = rows("runs")
    assert run.endswith("  1 ok, 1 failed; made changes")
    assert [row.split()[0] for row in rows("facts")] == ["a", "b"]
    _, failed, second_reason = rows("status")
    assert failed.split()[:3] == ["b", "online", "failed"]
    assert second_reason.strip() == "still to do: shell"


def test_the_table_of_facts_has_the_custom_ones(tmp_path, monkeypatch, capsys):
    hosts = "[{name: a, transport: local}, {name: b, transport: local}]"
    config = f"inventory: {{hosts: {hosts}}}\nfacts: {{player: echo 1.4}}"
    (tmp_path / "preflight.yml").write_text(config)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")
    args = parse(["facts"], "preflight")
    assert args.handler(args) == 0
    last_cells = [row.split()[-1] for row in capsys.readouterr().out.splitlines()]
    assert last_cells == ["OWN.PLAYER", "1.4", "1.4"]
