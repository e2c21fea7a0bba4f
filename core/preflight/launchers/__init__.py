"""The launchers, which keep apps running on targets. Each begins with its states and the rule.

Each lies beside the built-in action that installs it: ``linux-desktop/preflight-app.sh`` and
``windows-launcher/preflight-app.ps1``. Both follow ``docs/reference/apps.md``.
"""
