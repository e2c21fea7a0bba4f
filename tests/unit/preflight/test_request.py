"""A request survives saving and loading."""

from __future__ import annotations

from pathlib import Path

from preflight.plan.completed_tasks import Retry
from preflight.plan.review import Review
from preflight.plugins.discovery import PluginSearch
from preflight.project.rollout import RolloutOptions
from preflight.request import Request, load_request, save_request
from preflight_tui.command.parser import parse
from preflight_tui.command.shared.flags import settings

FLAGS = [
    *("--concurrency", "2", "--timeout", "90s", "--cancel-grace", "500ms"),
    *("--keep-runs", "3", "--max-message-bytes", "8192", "--fail-fast"),
]


def test_every_command_line_setting_is_saved(tmp_path: Path) -> None:
    parsed = settings(parse(["apply", "site.yml", *FLAGS], "preflight"))
    assert len(parsed) * 2 - 1 == len(FLAGS)
    request = Request(playbook=Path("site.yml"), settings=parsed, folder=tmp_path)
    assert read_back(request, tmp_path).settings == parsed


def test_every_request_field_is_saved(tmp_path: Path) -> None:
    request = Request(
        playbook=Path("site.yml"),
        dry_run=True,
        pending_is_4=True,
        allow_offline=True,
        targets=["hall"],
        overrides=["a=1"],
        secret_vars={"token": "@token.txt"},
        tags=["one"],
        skip_tags=["two"],
        plugins=PluginSearch(
            extra=[Path("/opt/plugins")], only_extra=True, beside=Path("/opt/bin")
        ),
        settings={"timeout": 1.5, "keep_runs": 3, "fail_fast": True},
        run_id="7f3a",
        trace_wire=Path("wire.ndjson"),
        folder=tmp_path,
        state_file=Path("state.json"),
        if_busy="leave",
        cluster="tcp://scheduler:8786",
        bundle=True,
        signers=Path("signers"),
        identity="key.txt",
        review=Review(run_id="5c", approved={"hall": {"gate": "ab"}}),
        retry=Retry(
            run_id="1a2b",
            paths=["hall/gate"],
            done={"hall": ["count"]},
            planned=["gate"],
            unproven=["hall"],
            passed=["lobby"],
        ),
        health="also",
        ignored_warnings=["never_tag"],
        rollout=RolloutOptions(waves="1,rest", soak="2m", max_failed=1),
    )
    # A run with an input cannot be retried, and `withheld` is derived from the saved overrides.
    unsaved = {"stdin", "withheld"}
    assert all(getattr(request, name) for name in {*Request.__struct_fields__} - unsaved)
    assert read_back(request, tmp_path) == request


def read_back(request: Request, folder: Path) -> Request:
    (folder / request.playbook).touch()
    run = folder / "run"
    run.mkdir()
    save_request(request, run)
    return load_request(run)
