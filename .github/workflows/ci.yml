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
      # The tests create namespaces, and Chromium needs more shared memory than Docker's 64 MB.
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # some tests run earlier releases
      # The runner's account owns the clone. This is not --global, because tests change HOME.
      - run: git config --system --add safe.directory '*'
      # Debian 12 has Node 18, and a plugin that is an ES module needs 20.10.
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - name: Offer Node to the tests that use the default PATH
        run: install "$(command -v node)" /usr/bin/node
      - uses: mamba-org/setup-micromamba@v3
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
      - uses: actions/checkout@v7
      - uses: astral-sh/setup-uv@v10.0.1 # it has no tag for a major version
      - run: uv run preflight demo
      - run: uv run pytest tests/unit/preflight/project tests/unit/preflight/templating tests/unit/preflight/parsing tests/unit/preflight/plan tests/unit/preflight_sdk

  windows:
    strategy:
      fail-fast: false
      matrix:
        # The first is Windows Server. The second is Windows 11, as on a kiosk.
        runner: [windows-latest, windows-11-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    env:
      UV_PYTHON: cpython-3.13-windows-x86_64-none # some dependencies have no wheels for ARM
    defaults:
      run:
        shell: pwsh
    steps:
      - uses: actions/checkout@v7
      - uses: astral-sh/setup-uv@v10.0.1 # it has no tag for a major version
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
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.runner }}
          path: windows-logs
