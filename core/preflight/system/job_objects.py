"""Windows job objects, which hold a process and all its descendants.

A job is killed when its last handle closes, so also when this process dies. See "Job Objects" on
learn.microsoft.com.

On a Windows controller, a job object is what kills the processes of a plugin.
"""

from __future__ import annotations

import ctypes
import sys
from ctypes import wintypes

assert sys.platform == "win32"

CREATE_SUSPENDED = 0x4
"""Start the process suspended, so that it cannot spawn children before it joins the job."""

_PROCESS_RIGHTS = 0x0001 | 0x0100 | 0x0800 | 0x00100000  # terminate, quota, resume, synchronize
_LIMITS = 9  # JobObjectExtendedLimitInformation
_PROCESS_IDS = 3  # JobObjectBasicProcessIdList
_KILL_ON_JOB_CLOSE = 0x2000
_MAX_PROCESSES = 4096
_FOREVER = 0xFFFFFFFF
_SIGNALED = 0

_kernel = ctypes.WinDLL("kernel32", use_last_error=True)
for _function in (_kernel.CreateJobObjectW, _kernel.OpenProcess):
    _function.restype = wintypes.HANDLE  # the default would truncate handles to 32 bits


class _Limits(ctypes.Structure):
    """``JOBOBJECT_EXTENDED_LIMIT_INFORMATION``; only ``flags`` is used."""

    _fields_ = (
        ("times", ctypes.c_int64 * 2),
        ("flags", wintypes.DWORD),
        ("working_set", ctypes.c_size_t * 2),
        ("active", wintypes.DWORD),
        ("affinity", ctypes.c_size_t),
        ("classes", wintypes.DWORD * 2),
        ("io", ctypes.c_uint64 * 6),
        ("memory", ctypes.c_size_t * 4),
    )


class _Ids(ctypes.Structure):
    """``JOBOBJECT_BASIC_PROCESS_ID_LIST``."""

    _fields_ = (
        ("assigned", wintypes.DWORD),
        ("count", wintypes.DWORD),
        ("ids", ctypes.c_size_t * _MAX_PROCESSES),
    )


class Job:
    """A new job that adopts and resumes a suspended process."""

    def __init__(self, pid: int) -> None:
        self._job = wintypes.HANDLE(_kernel.CreateJobObjectW(None, None))
        self._process = wintypes.HANDLE(_kernel.OpenProcess(_PROCESS_RIGHTS, False, pid))
        limits = _Limits(flags=_KILL_ON_JOB_CLOSE)
        size = ctypes.sizeof(limits)
        succeeded = (
            _kernel.SetInformationJobObject(self._job, _LIMITS, ctypes.byref(limits), size)
            and _kernel.AssignProcessToJobObject(self._job, self._process)
            # subprocess discards the thread handle that ResumeThread needs.
            and ctypes.WinDLL("ntdll").NtResumeProcess(self._process) == 0
        )
        if not succeeded:
            raise ctypes.WinError(ctypes.get_last_error())

    def __del__(self) -> None:
        for handle in (self._process, self._job):
            _kernel.CloseHandle(handle)

    def kill(self) -> None:
        _kernel.TerminateJobObject(self._job, 1)

    def members(self) -> list[int]:
        """Return the pids of the job's live processes."""
        pid_list = _Ids()
        size = ctypes.sizeof(pid_list)
        _kernel.QueryInformationJobObject(
            self._job, _PROCESS_IDS, ctypes.byref(pid_list), size, None
        )
        return list(pid_list.ids[: pid_list.count])

    def has_exited(self) -> bool:
        """Return whether the initial process has exited."""
        return _kernel.WaitForSingleObject(self._process, 0) == _SIGNALED

    def wait(self) -> None:
        """Block until the initial process exits."""
        _kernel.WaitForSingleObject(self._process, _FOREVER)
