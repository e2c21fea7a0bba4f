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
    if: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}
    uses: ./.github/workflows/linux.yml
    with:
      command: .ci/run

  full:
    if: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    strategy:
      fail-fast: false
      matrix:
        part: # as .ci/full --list prints them
          - static
          - kiosk
          - kiosk-folders
          - kiosk-upgrades
          - kiosk-recipes
          - desktops
          - debian13
          - pages
          - apps
          - vm
          - windows
          - powershell
          - controller
          - modules
          - ssh
          - rollouts
          - state
          - console
          - benchmarks
          - rest
          - latest
          - oldest
    uses: ./.github/workflows/linux.yml
    with:
      command: .ci/full ${{ matrix.part }}

  macos:
    runs-on: macos-latest
    timeout-minutes: 20
    env:
      UV_PYTHON: "3.13" # earlier versions lack os.waitid on macOS
    steps:
      - uses: actions/checkout@v7
      - uses: astral-sh/setup-uv@v10.0.1 # it has no tag for a major version
      - run: uv run --no-dev preflight demo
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
      - run: uv run --no-dev preflight demo
      - run: uv run pytest tests/unit/preflight/templating tests/unit/preflight/plan
      - name: Diagnose the local machine
        if: ${{ !cancelled() }}
        run: uv run preflight doctor -t local --modules --yes
      # This image disables Windows Update, from which prepare-windows.ps1 would get a missing server.
      - name: Install OpenSSH from its own release
        if: ${{ !cancelled() && matrix.runner == 'windows-11-arm' }}
        timeout-minutes: 10
        run: |
          $release = 'https://github.com/PowerShell/Win32-OpenSSH/releases/download/10.0.0.0p2-Preview'
          $installer = Join-Path $env:RUNNER_TEMP 'openssh.msi'
          Invoke-WebRequest "$release/OpenSSH-ARM64-v10.0.0.0.msi" -OutFile $installer
          $setup = Start-Process msiexec.exe "/i `"$installer`" /qn /norestart" -Wait -PassThru
          # 3010 is a success that asks for a restart.
          if ($setup.ExitCode -notin 0, 3010) { throw "msiexec ended with $($setup.ExitCode)" }
          Get-Service sshd
      # It would keep the focus, which the next step checks. So would the prompt to update WSL behind it.
      # The policy alone does not close a screen that is already open.
      - name: Close the privacy screen
        if: ${{ !cancelled() && matrix.runner == 'windows-11-arm' }}
        run: |
          reg.exe add HKLM\SOFTWARE\Policies\Microsoft\Windows\OOBE /v DisablePrivacyExperience /t REG_DWORD /d 1 /f
          Get-Process | Where-Object Name -In WWAHost, UserOOBEBroker, wsl |
            Stop-Process -Force -PassThru -ErrorAction Continue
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
