"""The launchers, which keep apps running on targets. Each begins with its states and the rule.

Each lies beside the built-in action that installs it: ``linux-desktop/preflight-app/``, in parts,
and ``windows-launcher/preflight-app.ps1``. Both follow ``docs/guides/own-app.md``.
"""


def is_launcher(program: str) -> bool:
    """Return whether ``program`` is a launcher, whose last line says all about a failure."""
    return program.endswith("preflight-app")
