#!/usr/bin/env bash
# Install the Wine lab, which tests/support/wine.py uses:
#   python/         Windows Python without third-party packages
#   powershell/     PowerShell 7 for Windows
#   wheels/         Windows wheels of the project's dependencies, at the pinned versions
#   site-packages/  those wheels, installed
#   quiz/           a PyInstaller build that fails without its questions.json
#   prefix/         an initialised Wine prefix, which tests clone
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/wine
mkdir -p "$lab"
cd "$lab"

# Debian packages the preloader separately. Without it, a process occasionally fails to start,
# because its randomly placed heap covers an address that Windows programs need.
loader=/usr/lib/wine/wine64
if ! command -v wine >/dev/null || [[ -e $loader && ! -e $loader-preloader ]]; then
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y -qq \
        --no-install-recommends wine wine64 wine64-preloader
fi

if [ ! -d python ]; then
    rm -rf conda powershell
    CONDA_OVERRIDE_WIN=10 micromamba create -q -y -p "$lab/conda" --platform win-64 \
        -c conda-forge python=3.12 powershell=7.5
    mv conda/powershell powershell
    # Wine has its own C runtime. "lib" would collide with "Lib".
    rm -rf conda/{api-ms-*.dll,ucrtbase.dll,*.pdb,lib,bin,conda-meta,include} conda/Lib/site-packages/*
    cat >conda/Lib/sitecustomize.py <<'PYTHON'
"""Avoid CopyFile2 and VariantToString, which Python 3.12 calls and Wine 8 lacks."""
import _winapi
import sys

del _winapi.CopyFile2
sys.modules["_wmi"] = None
PYTHON
    mv conda python
fi

export WINEPREFIX=$lab/prefix WINEDEBUG=-all WINEDLLOVERRIDES="mscoree,mshtml,winemenubuilder.exe="
if [ ! -e prefix/.ready ]; then
    rm -rf prefix
    wine wineboot -i
    wine winecfg -v win10
    wineserver -w
    # Wine links Desktop, Documents and others to the real home directory.
    find prefix/drive_c/users -type l -exec sh -c 'rm "$1" && mkdir "$1"' sh {} \;
    echo disable >prefix/.update-timestamp
    touch prefix/.ready
fi

# Rust extensions such as pyrage import ProcessPrng, which Wine 8 lacks. Forward it to RtlGenRandom.
prng=prefix/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -e "$prng" ]; then
    command -v ld >/dev/null || apt-get -o DPkg::Lock::Timeout=300 install -y -qq binutils
    printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >prng.def
    ld -m i386pep --shared -e 0 -o "$prng" prng.def
fi

if [ ! -d quiz ]; then
    rm -rf pyinstaller
    uv pip install -q --python-platform windows --python-version 3.12 --target pyinstaller/lib 'pyinstaller==6.*'
    cd pyinstaller
    echo 'open("questions.json")' >quiz.py
    # Python in Wine needs pipes or a terminal as its standard streams.
    : | PYTHONPATH="Z:$PWD/lib" wine ../python/python.exe -m PyInstaller --windowed quiz.py 2>&1 | tail -n 5
    wineserver -w
    cd ..
    mv pyinstaller/dist/quiz quiz
    rm -r pyinstaller
fi

requirements=$(cd "$root" && uv pip compile -q --no-header --no-annotate \
    --python-platform windows --python-version 3.12 pyproject.toml)
if [ "$requirements" != "$(cat .ready 2>/dev/null)" ]; then
    rm -rf .ready wheels site-packages
    echo "$requirements" | xargs uv tool run -q pip download -q --no-deps --only-binary :all: \
        --platform win_amd64 --python-version 3.12 --dest wheels
    uv pip install -q --no-deps --python-platform windows --python-version 3.12 \
        --target site-packages wheels/*.whl
    echo "$requirements" >.ready
fi
