# Checked with actionlint, but not yet run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 1" # every Monday
  workflow_dispatch: # before a release

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: python:3.11-bookworm
      options: --privileged --init # the tests create namespaces
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some tests run earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}
        timeout-minutes: 60
        run: bash .ci/run
      - if: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
        run: bash .ci/full

  macos:
    runs-on: macos-latest
    timeout-minutes: 20
    env:
      UV_PYTHON: "3.13" # earlier versions lack os.waitid on macOS
    steps:
      - uses: actions/checkout@v4
      - uses: astral-sh/setup-uv@v6
      - run: uv run preflight demo
      - run: uv run pytest tests/unit/preflight/project tests/unit/preflight/templating tests/unit/preflight/parsing tests/unit/preflight/plan tests/unit/preflight_sdk

  windows:
    runs-on: windows-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: astral-sh/setup-uv@v6
      - run: uv run preflight demo
      - run: uv run pytest tests/unit/preflight/templating tests/unit/preflight/plan
      - name: Diagnose the local machine
        if: ${{ !cancelled() }}
        run: uv run preflight doctor -t local --modules --yes
      # A hosted runner cannot restart, so the report lists the steps that need it as NOT RUN.
      - name: Make the machine a kiosk, and try it over WinRM and OpenSSH
        if: ${{ !cancelled() }}
        timeout-minutes: 100 # leaves time to keep the logs
        run: uv run python -m tests.real_windows --confirm (hostname)
      - name: Show the report in the summary
        if: ${{ always() }}
        run: Get-Content -Path windows-logs/*/report.txt | ForEach-Object { "    $_" } >> $env:GITHUB_STEP_SUMMARY
      - name: Keep the logs
        if: ${{ always() }}
        uses: actions/upload-artifact@v4
        with:
          name: windows-logs
          path: windows-logs
