# Runs one script of .ci/ on Debian, for the jobs in ci.yml.
name: Linux

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 75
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
      # Ubuntu restricts them since 24.04. A privileged container can change the runner's setting.
      - name: Allow the user namespaces that Chromium's sandbox needs
        run: |
          setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          if [ -e "$setting" ]; then echo 0 >"$setting"; fi
      - run: bash ${{ inputs.command }}
