"""A token that is given with ``-e`` stays out of the reports that people share."""

import pytest

from tests.support.command import preflight


@pytest.mark.parametrize("output", ["text", "markdown", "junit"])
def test_report_hides_it(tmp_path, output):
    (tmp_path / "preflight.yml").write_text("{}")
    task = "{shell: {script: 'echo refused {{ api_token }} >&2; exit 1'}}"
    (tmp_path / "site.yml").write_text(f"tasks: [{task}]")
    verb = "check" if output == "markdown" else "apply"
    result = preflight(tmp_path, verb, "site.yml", "-e", "api_token=Tok55512", "--output", output)
    assert "refused" in result.out
    assert "Tok55512" not in result.out + result.err
    assert "use --secret-var" in result.out.replace("\\", "")  # Markdown escapes the hyphens

    (tmp_path / "site.yml").unlink()
    replayed = preflight(tmp_path, "replay", "-v", "--output", output)
    assert "refused" in replayed.out
    assert "Tok55512" not in replayed.out + replayed.err
