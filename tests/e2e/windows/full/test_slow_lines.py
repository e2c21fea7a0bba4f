"""A line that PowerShell writes slowly is one line."""

from tests.support.command import preflight
from tests.support.probe_plugin import events
from tests.support.windows.targets import write_project


def test_lines_written_without_a_newline_are_whole(server, tmp_path):
    script = f"""
        function Wait-Recorded($Text) {{
            $record = '{tmp_path}/.preflight/runs/*/events.ndjson'
            while (-not (Select-String -Path $record -SimpleMatch ('"text":"' + $Text))) {{
                Start-Sleep -Milliseconds 20
            }}
        }}
        Write-Host -NoNewline 'lamp... '; Wait-Recorded lamp; Write-Host WORN
        [Console]::Error.Write('reel 1'); Wait-Recorded reel; [Console]::Error.WriteLine("`rreel 2")
        exit 1
    """
    args = write_project(tmp_path, server, {"name": "Test", "powershell": {"script": script}})
    (end,) = events(preflight(tmp_path, *args, "--output", "json"), "task_finished")
    assert sorted(end["output_tail"]) == ["lamp... WORN", "reel 2"]
