"""The windows and processes of the desktop in which the test runs.

psutil is imported late, because the Wine lab imports this file and lacks it.
"""

import ctypes
import os
import shutil
import sys
from contextlib import contextmanager, suppress
from ctypes import wintypes

LOGON_WITH_PROFILE = 1
SW_MINIMIZE, SW_RESTORE = 6, 9
VK_SHIFT, KEY_DOWN, KEY_UP = 0x10, 0, 2


class StartupInfo(ctypes.Structure):
    _fields_ = (
        ("size", wintypes.DWORD),
        ("reserved_desktop_title", wintypes.LPWSTR * 3),
        ("geometry_and_flags", wintypes.DWORD * 8),
        ("show_window_and_reserved", wintypes.WORD * 2),
        ("reserved_and_streams", wintypes.HANDLE * 4),
    )


class ProcessInformation(ctypes.Structure):
    _fields_ = (("handles", wintypes.HANDLE * 2), ("ids", wintypes.DWORD * 2))


class Desktop:
    def exists(self):
        """Services and remote shells run in session 0, which shows no windows."""
        session = wintypes.DWORD()
        ctypes.windll.kernel32.ProcessIdToSessionId(os.getpid(), ctypes.byref(session))
        return session.value != 0

    def start_as(self, account, password, command_line):
        """Start a program in this desktop, with a local account's rights, profile and variables."""
        startup, process = StartupInfo(ctypes.sizeof(StartupInfo)), ProcessInformation()
        has_started = ctypes.WinDLL("advapi32", use_last_error=True).CreateProcessWithLogonW(
            account,
            ".",
            password,
            LOGON_WITH_PROFILE,
            None,
            ctypes.create_unicode_buffer(command_line),
            0,
            None,
            os.environ["SYSTEMROOT"],  # the account may not enter the test's own folder
            ctypes.byref(startup),
            ctypes.byref(process),
        )
        if not has_started:
            raise ctypes.WinError(ctypes.get_last_error())
        for handle in process.handles:
            ctypes.windll.kernel32.CloseHandle(wintypes.HANDLE(handle))

    def processes(self, account, text=""):
        """Return the IDs of an account's processes whose command line has the text."""
        import psutil

        return [
            process.pid
            for process in psutil.process_iter(["username", "cmdline"])
            if (process.info["username"] or "").lower().split("\\")[-1] == account.lower()
            and text.lower() in " ".join(process.info["cmdline"] or ()).lower()
        ]

    def kill(self, pid):
        import psutil

        with suppress(psutil.NoSuchProcess):
            psutil.Process(pid).kill()

    def focused_process(self):
        user32, pid = ctypes.windll.user32, wintypes.DWORD()
        user32.GetWindowThreadProcessId(user32.GetForegroundWindow(), ctypes.byref(pid))
        return pid.value

    def press_shift(self):
        for flags in (KEY_DOWN, KEY_UP):
            ctypes.windll.user32.keybd_event(VK_SHIFT, 0, flags, 0)

    def minimise_focused_window(self):
        """Return a function that tells whether the window is still minimised."""
        user32 = ctypes.windll.user32
        window = user32.GetForegroundWindow()
        user32.ShowWindow(window, SW_MINIMIZE)
        return lambda: bool(user32.IsIconic(window))

    @contextmanager
    def front_window_aside(self):
        """The launcher cannot take the focus from an elevated terminal, such as the test's own."""
        user32 = ctypes.windll.user32
        window = user32.GetForegroundWindow()
        is_desktop = window in (user32.GetShellWindow(), user32.GetDesktopWindow())
        user32.ShowWindow(0 if is_desktop else window, SW_MINIMIZE)
        try:
            yield
        finally:
            user32.ShowWindow(0 if is_desktop else window, SW_RESTORE)

    def copy_python(self, folder):
        unneeded = shutil.ignore_patterns("site-packages", "test", "__pycache__")
        shutil.copytree(sys.base_prefix, folder, ignore=unneeded, dirs_exist_ok=True)
