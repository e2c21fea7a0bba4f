# Written by preflight/windows-launcher. Keeps apps running in a desktop, and controls them.
#
# A scheduled task starts one launcher for each app, with "run". Only the launcher can reach the
# app's windows, so an administrator asks it through files in the folder NAME beside this script:
#
#   settings.json, environment.json   how the app is started
#   next\      the same two, as the action wrote them. They take effect with the new build, so the
#              old one keeps its command during a long upload
#   stopped    the app must not run
#   held       the same during a swap, for a limited time in case the controller is lost
#   request    changes whenever the app is to close, and to start afresh when it may
#   build      the name of the build, for "status"
#
# The account can write only to log\, which holds the log, the launcher's lock, and:
#
#   status        the request that was served last, and then the launcher's $Status as JSON
#   first-start   that request, and when the app first started under it. It outlasts a reboot
#   failure       why the last launcher gave up
#   paused        an app that ends is not restarted
#
# The launcher puts itself into a job object. The app is every other process in that job, and ends
# with the launcher. Test-Exhibit decides which of them is the exhibit.
#
# Functions act on the app in $Name and $App, which Invoke-ForApp sets to another.
$ErrorActionPreference = 'Stop'
$Verb, $Name = [string]$args[0], [string]$args[1]

$CloseSeconds = 5       # from the request to close to the kill
$InterruptSeconds = 30  # for the PowerShell that sends Ctrl+C
$HealthySeconds = 15    # before this age, an app is starting, and even exit code 0 is a crash
$StableSeconds = 60     # the crash of a shorter run doubles the delay
$HourSeconds = 3600
$WindowSeconds = 30     # behind a script, from the end of one window to the next
$HandoverSeconds = 15   # for a stub to end, once its server is there
$AnswerSeconds = 15     # for a visitor to close a message box
$FocusSeconds = 60      # for a new window to get the focus, since the desktop may still be loading
$ServerSeconds = 30     # for a page's server, before the browser starts without it
$ProbeSeconds = 5       # between later attempts to reach that server
$MaxDelaySeconds = 60
$HoldSeconds = 300
$PatienceSeconds = 120  # for a launcher or an app to come up
$BootSeconds = 600      # up to this uptime, a sign-in may still be on its way
$Bystanders = 'crash.?(pad|hand|help|report)|^(WerFault|conhost)$'  # do not keep an app running
$Shells = 'cmd', 'powershell', 'pwsh', 'wscript', 'cscript'
$StopProcessCode = -1
$KillCodes = 1, $StopProcessCode  # the first is that of taskkill
$SettingsFiles = 'environment.json', 'settings.json'
$ExitHints = @{
    C0000005 = 'an access violation'
    C000007B = 'a DLL is damaged, or for another processor'
    C0000135 = 'a DLL is missing'
    C0000139 = 'a DLL has the wrong version'
}
$StartHints = @{
    193 = 'it is not a program for this Windows'
    225 = 'antivirus software blocks it'
    740 = 'it asks for administrator rights, which an app does not get; change its manifest or compatibility settings'
    1260 = 'an AppLocker policy blocks it'
    4551 = 'Smart App Control or a WDAC policy blocks it; sign it'
}
$App = Join-Path $PSScriptRoot $Name
$LogFile = Join-Path $App "log/$Name.log"

function Get-Clock {
    [long]([Diagnostics.Stopwatch]::GetTimestamp() / [Diagnostics.Stopwatch]::Frequency)
}

function Test-File([string]$File) {
    [IO.File]::Exists("$App/$File")
}

# Neither function locks the other out. A missing file reads as empty.
function Read-File([string]$File) {
    if (-not (Test-File $File)) {
        return ''
    }
    $reader = [IO.StreamReader]::new([IO.File]::Open("$App/$File", 'Open', 'Read', 'ReadWrite, Delete'))
    try { $reader.ReadToEnd() } finally { $reader.Dispose() }
}

function Write-File([string]$File, [string]$Text) {
    $bytes = [Text.Encoding]::UTF8.GetBytes($Text)
    $stream = [IO.File]::Open("$App/$File", 'Create', 'Write', 'ReadWrite, Delete')
    try {
        $stream.Write($bytes, 0, $bytes.Length)
        $stream.Flush($true)
    }
    finally {
        $stream.Dispose()
    }
}

function Read-Json([string]$File) {
    if ($text = Read-File $File) {
        ConvertFrom-Json -InputObject $text
    }
}

function Test-Held {
    $age = [DateTime]::UtcNow - [IO.File]::GetLastWriteTimeUtc("$App/held")
    [Math]::Abs($age.TotalSeconds) -lt $HoldSeconds
}

# Return why the app must not be started now, if there is a reason.
function Get-Obstacle {
    if (Test-File 'stopped') { "stopped: start it with 'preflight-app start $Name'" }
    elseif (Test-File 'log/paused') { "paused until the next sign-in, or until 'preflight-app resume'" }
    elseif (Test-Held) { 'closed while its files are swapped' }
}

# Return the full path of the command, if it exists.
function Find-Program([psobject]$Settings) {
    $command = [Environment]::ExpandEnvironmentVariables($Settings.command)
    foreach ($folder in @([string]$Settings.folder) + $env:PATH.Split([IO.Path]::PathSeparator)) {
        foreach ($suffix in '.exe', '.cmd', '.bat', '') {
            $path = [IO.Path]::Combine($folder.Replace('"', ''), $command + $suffix)
            if ([IO.File]::Exists($path)) {
                return [IO.Path]::GetFullPath($path)
            }
        }
    }
}

# --- The launcher, which runs as the account

function Import-NativeCode {
    Add-Type -TypeDefinition @'
using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.IO;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;

namespace Preflight
{
    public class AppJob
    {
        const int ProcessIdList = 3, ExtendedLimits = 9, FlagsOffset = 16, MaxProcesses = 4096;
        const int NoCrashDialog = 0x400, KillOnClose = 0x2000, FailCriticalErrors = 1;
        static IntPtr job;

        [DllImport("kernel32.dll")] static extern IntPtr GetCurrentProcess();
        [DllImport("kernel32.dll")] static extern int SetErrorMode(int mode);
        [DllImport("kernel32.dll")] static extern IntPtr CreateJobObjectW(IntPtr security, IntPtr name);
        [DllImport("kernel32.dll", SetLastError = true)]
        static extern bool AssignProcessToJobObject(IntPtr job, IntPtr process);
        [DllImport("kernel32.dll", SetLastError = true)]
        static extern bool SetInformationJobObject(IntPtr job, int kind, byte[] data, int size);
        [DllImport("kernel32.dll", SetLastError = true)]
        static extern bool QueryInformationJobObject(IntPtr job, int kind, [Out] byte[] data, int size, IntPtr used);

        public static void Enter()
        {
            // The app inherits this. Without it, a program that lacks a DLL waits behind a box
            // that belongs to Windows, instead of ending.
            SetErrorMode(FailCriticalErrors);
            // JOBOBJECT_EXTENDED_LIMIT_INFORMATION, of which only the flags are set.
            byte[] limits = new byte[IntPtr.Size == 8 ? 144 : 112];
            BitConverter.GetBytes(NoCrashDialog | KillOnClose).CopyTo(limits, FlagsOffset);
            job = CreateJobObjectW(IntPtr.Zero, IntPtr.Zero);
            if (!SetInformationJobObject(job, ExtendedLimits, limits, limits.Length)
                || !AssignProcessToJobObject(job, GetCurrentProcess()))
                throw new Win32Exception();
        }

        public static int[] GetProcessIds()
        {
            // JOBOBJECT_BASIC_PROCESS_ID_LIST: two counts, and then the IDs.
            byte[] list = new byte[8 + MaxProcesses * IntPtr.Size];
            if (!QueryInformationJobObject(job, ProcessIdList, list, list.Length, IntPtr.Zero))
                throw new Win32Exception();
            int[] ids = new int[BitConverter.ToInt32(list, 4)];
            for (int i = 0; i < ids.Length; i++)
                ids[i] = BitConverter.ToInt32(list, 8 + i * IntPtr.Size);
            return ids;
        }
    }

    // A process of the job. Its handle keeps the exit code available, and the ID from being reused.
    public class AppProcess
    {
        const int QueryAndWait = 0x101000;
        readonly IntPtr handle;
        public readonly int Id, ParentId;
        public readonly long Created;
        public readonly string Name;
        public readonly bool IsSystemTool;
        public long Area;  // of its largest window so far
        public long Shown;  // when its first window was seen
        public AppProcess Parent, LastChild;
        public AppProcess LastProgram;  // its last child that is no system tool
        public bool IsInBackground;  // its parent has started another while it ran
        public long Ended;
        public int ExitCode;
        public bool HasFailed;

        [DllImport("kernel32.dll")] static extern IntPtr OpenProcess(int access, bool inherit, int id);
        [DllImport("kernel32.dll")] static extern bool CloseHandle(IntPtr handle);
        [DllImport("kernel32.dll")] static extern int WaitForSingleObject(IntPtr handle, int milliseconds);
        [DllImport("kernel32.dll")] static extern bool GetExitCodeProcess(IntPtr process, out int code);
        [DllImport("kernel32.dll")]
        static extern bool GetProcessTimes(IntPtr process, out long created, out long ended, out long kernel, out long user);
        [DllImport("kernel32.dll", CharSet = CharSet.Unicode)]
        static extern bool QueryFullProcessImageNameW(IntPtr process, int flags, StringBuilder path, ref int size);
        [DllImport("ntdll.dll")]
        static extern int NtQueryInformationProcess(IntPtr process, int kind, [Out] IntPtr[] data, int size, IntPtr used);

        public AppProcess(int id)
        {
            Id = id;
            handle = OpenProcess(QueryAndWait, false, id);
            long unused;
            GetProcessTimes(handle, out Created, out unused, out unused, out unused);
            int size = 1024;
            StringBuilder path = new StringBuilder(size);
            bool hasName = QueryFullProcessImageNameW(handle, 0, path, ref size);
            Name = hasName ? Path.GetFileNameWithoutExtension(path.ToString()) : "";
            IsSystemTool = path.ToString().StartsWith(Environment.SystemDirectory, StringComparison.OrdinalIgnoreCase);
            IntPtr[] basics = new IntPtr[6];  // PROCESS_BASIC_INFORMATION
            NtQueryInformationProcess(handle, 0, basics, basics.Length * IntPtr.Size, IntPtr.Zero);
            ParentId = (int)basics[5].ToInt64();
        }

        // Look for other processes than the known ones for a while, and return them, oldest first.
        public static AppProcess[] Collect(int[] known, int looks, int milliseconds)
        {
            List<AppProcess> found = new List<AppProcess>();
            for (int look = 0; look < looks; look++)
            {
                Thread.Sleep(milliseconds / looks);
                foreach (int id in AppJob.GetProcessIds())
                {
                    if (Array.IndexOf(known, id) >= 0 || found.Exists(other => other.Id == id))
                        continue;
                    AppProcess process = new AppProcess(id);
                    bool hasTime = process.Created > 0 && process.Created < DateTime.UtcNow.AddDays(1).ToFileTimeUtc();
                    if (process.Name == "" || !hasTime)  // it is still being created, or is gone
                        process.Close();
                    else
                        found.Add(process);
                }
            }
            found.Sort((first, second) => first.Created.CompareTo(second.Created));
            return found.ToArray();
        }

        public bool HasEnded()
        {
            long unused;
            if (Ended == 0 && WaitForSingleObject(handle, 0) == 0 && GetExitCodeProcess(handle, out ExitCode))
                GetProcessTimes(handle, out unused, out Ended, out unused, out unused);
            return Ended != 0;
        }

        public bool EndedAfter(int seconds)
        {
            return Ended - Created >= seconds * TimeSpan.TicksPerSecond;
        }

        public void Adopt(AppProcess child)
        {
            if (LastChild != null)
                LastChild.IsInBackground = !LastChild.HasEnded() || LastChild.Ended > child.Created;
            child.Parent = this;
            LastChild = child;
            if (!child.IsSystemTool)
                LastProgram = child;
        }

        public void Close() { CloseHandle(handle); }
    }

    // The C runtime and Python hold back what they print to a pipe, but not to a device. They learn
    // which it is from a table in STARTUPINFO.lpReserved2, which Process.Start cannot pass.
    public class UnbufferedProgram
    {
        const int UseStandardHandles = 0x100, UnicodeEnvironment = 0x400, NoConsoleWindow = 0x8000000, StandardInput = -10;
        const byte OpenDevice = 0x41;  // FOPEN | FDEV

        [StructLayout(LayoutKind.Sequential)]
        public struct StartupInfo
        {
            public int Size;
            public IntPtr Reserved, Desktop, Title;
            public int X, Y, Width, Height, Columns, Rows, Fill, Flags;
            public short Show, TableSize;
            public IntPtr Table, Input, Output, Error;
        }

        [DllImport("kernel32.dll")] static extern IntPtr GetStdHandle(int kind);
        [DllImport("kernel32.dll")] static extern int GetProcessId(IntPtr process);
        [DllImport("kernel32.dll")] static extern bool CloseHandle(IntPtr handle);
        [DllImport("kernel32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern bool CreateProcessW(
            string program, StringBuilder line, IntPtr processSecurity, IntPtr threadSecurity, bool inherit,
            int flags, byte[] environment, string folder, ref StartupInfo startup, [Out] IntPtr[] created);

        // A count, the flags of each file, and their handles. The entry for the input is empty.
        static byte[] BuildTable(IntPtr output, IntPtr error)
        {
            MemoryStream table = new MemoryStream();
            table.Write(BitConverter.GetBytes(3), 0, 4);
            table.Write(new byte[] { 0, OpenDevice, OpenDevice }, 0, 3);
            foreach (long handle in new long[] { -1, output.ToInt64(), error.ToInt64() })
                table.Write(BitConverter.GetBytes(handle), 0, IntPtr.Size);
            return table.ToArray();
        }

        public static AppProcess Start(string line, string folder, string[] variables, IntPtr output, IntPtr error)
        {
            Array.Sort(variables, StringComparer.OrdinalIgnoreCase);
            byte[] environment = Encoding.Unicode.GetBytes(string.Join("\0", variables) + "\0\0");
            byte[] table = BuildTable(output, error);
            GCHandle pinned = GCHandle.Alloc(table, GCHandleType.Pinned);
            StartupInfo startup = new StartupInfo
            {
                Size = Marshal.SizeOf(typeof(StartupInfo)), Flags = UseStandardHandles,
                Table = pinned.AddrOfPinnedObject(), TableSize = (short)table.Length,
                Input = GetStdHandle(StandardInput), Output = output, Error = error
            };
            IntPtr[] created = new IntPtr[4];  // PROCESS_INFORMATION, which begins with two handles
            try
            {
                if (!CreateProcessW(null, new StringBuilder(line), IntPtr.Zero, IntPtr.Zero, true,
                        UnicodeEnvironment | NoConsoleWindow, environment, folder, ref startup, created))
                    throw new Win32Exception();
            }
            finally { pinned.Free(); }
            AppProcess process = new AppProcess(GetProcessId(created[0]));
            CloseHandle(created[0]);
            CloseHandle(created[1]);
            return process;
        }
    }

    public class AppWindow
    {
        const int StyleIndex = -16, Caption = 0xC00000, MinimizeBox = 0x20000, Minimized = 0x20000000;
        const int StaticKind = 0x1F, Icon = 3, Bitmap = 14, ButtonKind = 0xF, DefaultButton = 1, ReadOnly = 0x800;
        const int LastStandardButton = 11, MessageBoxText = 0xFFFF, GetText = 0xD, AbortIfHung = 2;
        public readonly IntPtr Handle;
        public readonly int ProcessId;
        public readonly long Area;
        public readonly bool IsGraphical;
        readonly string className;
        readonly int style;

        delegate bool Visitor(IntPtr window, IntPtr unused);
        [DllImport("user32.dll")] static extern bool EnumWindows(Visitor visit, IntPtr unused);
        [DllImport("user32.dll")] static extern bool EnumChildWindows(IntPtr parent, Visitor visit, IntPtr unused);
        [DllImport("user32.dll")] static extern bool IsWindowVisible(IntPtr window);
        [DllImport("user32.dll")] static extern int GetWindowThreadProcessId(IntPtr window, out int process);
        [DllImport("user32.dll")] static extern bool GetWindowRect(IntPtr window, [Out] int[] edges);
        [DllImport("user32.dll")] static extern int GetWindowLongW(IntPtr window, int index);
        [DllImport("user32.dll")] static extern int GetDlgCtrlID(IntPtr window);
        [DllImport("user32.dll")] static extern int GetSystemMetrics(int index);
        [DllImport("user32.dll")] static extern IntPtr GetForegroundWindow();
        [DllImport("user32.dll")] static extern bool SetForegroundWindow(IntPtr window);
        [DllImport("user32.dll")] static extern int SendInput(int count, byte[] inputs, int size);
        [DllImport("user32.dll", CharSet = CharSet.Unicode)]
        static extern int GetClassNameW(IntPtr window, StringBuilder name, int size);
        [DllImport("user32.dll", CharSet = CharSet.Unicode)]
        static extern IntPtr SendMessageTimeoutW(
            IntPtr window, int message, IntPtr size, StringBuilder text, int flags, int milliseconds, out IntPtr result);

        AppWindow(IntPtr handle)
        {
            Handle = handle;
            GetWindowThreadProcessId(handle, out ProcessId);
            int[] edges = new int[4];
            GetWindowRect(handle, edges);
            Area = (long)(edges[2] - edges[0]) * (edges[3] - edges[1]);
            StringBuilder name = new StringBuilder(256);
            GetClassNameW(handle, name, name.Capacity);
            className = name.ToString().ToLowerInvariant();
            IsGraphical = Area > 1 && !Is("consolewindowclass", "pseudoconsolewindow", "wineconsoleclass", "sysshadow");
            style = GetWindowLongW(handle, StyleIndex);
        }

        static List<AppWindow> ListVisible(IntPtr parent)
        {
            List<AppWindow> found = new List<AppWindow>();
            Visitor collect = delegate(IntPtr handle, IntPtr unused)
            {
                if (IsWindowVisible(handle))
                    found.Add(new AppWindow(handle));
                return true;
            };
            if (parent == IntPtr.Zero)
                EnumWindows(collect, IntPtr.Zero);
            else
                EnumChildWindows(parent, collect, IntPtr.Zero);
            return found;
        }

        public static AppWindow[] Of(int[] processIds)
        {
            return ListVisible(IntPtr.Zero).FindAll(window => Array.IndexOf(processIds, window.ProcessId) >= 0).ToArray();
        }

        public static long ScreenArea()
        {
            return (long)GetSystemMetrics(0) * GetSystemMetrics(1);
        }

        bool Is(params string[] classes)
        {
            return Array.IndexOf(classes, className) >= 0;
        }

        string ReadText()
        {
            IntPtr length;
            StringBuilder text = new StringBuilder(4096);
            SendMessageTimeoutW(Handle, GetText, (IntPtr)text.Capacity, text, AbortIfHung, 1000, out length);
            return text.ToString();
        }

        public bool IsTaskDialog()
        {
            return ListVisible(Handle).Exists(control => control.Is("directuihwnd"));
        }

        // A message box, a task dialog, or the dialog of PyInstaller, with only an icon, text and
        // standard buttons. The kind of icon says nothing, since many errors have none.
        public bool IsErrorBox()
        {
            if (!Is("#32770") || (style & MinimizeBox) != 0)
                return false;
            bool hasButton = false, isMessage = false;
            foreach (AppWindow control in ListVisible(Handle))
            {
                int id = GetDlgCtrlID(control.Handle), kind = control.style & StaticKind;
                bool isText = control.Is("edit") && (control.style & ReadOnly) != 0;
                if (control.Is("button") && (control.style & ButtonKind) <= DefaultButton && id <= LastStandardButton)
                    hasButton = true;
                else if (control.Is("static") && kind != Bitmap)
                    isMessage |= kind == Icon || id == MessageBoxText;
                else if (control.Is("directuihwnd"))
                    isMessage = true;
                else if (control.Area > 0 && !isText && !control.Is("ctrlnotifysink", "syslink", "scrollbar"))
                    return false;
            }
            return hasButton && isMessage;
        }

        public string ReadMessage()
        {
            string message = ReadText() + ":";
            foreach (AppWindow control in ListVisible(Handle))
                if (control.Is("edit", "syslink") || control.Is("static") && (control.style & StaticKind) != Icon)
                    message += " " + control.ReadText();
            return message;
        }

        // Return whether its program has the focus. It is not taken from another exhibit that fills
        // the screen, unless this window does too.
        public bool TakeFocus(bool onlyFromDesktop)
        {
            AppWindow front = new AppWindow(GetForegroundWindow());
            if (front.ProcessId == ProcessId)
                return true;
            long screen = ScreenArea();
            bool isDesktop = front.Is("", "#32769", "progman", "workerw", "shell_traywnd");
            bool isExhibit = front.Area >= screen && (front.style & Caption) != Caption;
            if ((style & Minimized) != 0 || !isDesktop && (onlyFromDesktop || isExhibit && Area < screen))
                return false;
            // Windows lets the source of the last input move the focus. This is an empty mouse event.
            byte[] input = new byte[IntPtr.Size == 8 ? 40 : 28];
            SendInput(1, input, input.Length);
            return SetForegroundWindow(Handle);
        }
    }

    public class AppConsole
    {
        [DllImport("kernel32.dll")] static extern bool FreeConsole();
        [DllImport("kernel32.dll")] static extern bool AttachConsole(int id);
        [DllImport("kernel32.dll")] static extern int GetConsoleProcessList([Out] int[] ids, int count);
        [DllImport("kernel32.dll")] static extern bool SetConsoleCtrlHandler(IntPtr handler, bool ignore);
        [DllImport("kernel32.dll")] static extern bool GenerateConsoleCtrlEvent(int signal, int group);

        // A program inherits whether it ignores Ctrl+C.
        public static void AllowInterrupts() { SetConsoleCtrlHandler(IntPtr.Zero, false); }

        // Press Ctrl+C once in each console of these processes. The caller loses its own console.
        public static void Interrupt(int[] ids)
        {
            List<int> reached = new List<int>();
            foreach (int id in ids)
            {
                if (reached.Contains(id))
                    continue;
                FreeConsole();
                if (!AttachConsole(id))
                    continue;
                int[] attached = new int[1024];
                GetConsoleProcessList(attached, attached.Length);
                reached.AddRange(attached);
                SetConsoleCtrlHandler(IntPtr.Zero, true);
                GenerateConsoleCtrlEvent(0, 0);
                Thread.Sleep(100);
            }
        }
    }

    public class FileType
    {
        const int IgnoreUnknown = 0x400, Executable = 2;

        [DllImport("shlwapi.dll", CharSet = CharSet.Unicode)]
        static extern int AssocQueryStringW(int flags, int kind, string extension, string verb, StringBuilder text, ref int size);

        // Return the program that a double click would start, or null.
        public static string FindProgram(string extension)
        {
            int size = 1024;
            StringBuilder path = new StringBuilder(size);
            return AssocQueryStringW(IgnoreUnknown, Executable, extension, null, path, ref size) == 0 ? path.ToString() : null;
        }
    }

    public class AppLog
    {
        const int MaxBytes = 2000000, LineEndMilliseconds = 1000;
        static readonly object writing = new object();
        static bool isInLine;

        // The app must run even without a log, so output that cannot be written is dropped.
        public static void Append(string path, byte[] data, int count)
        {
            lock (writing)
            {
                try
                {
                    using (FileStream log = Open(path))
                    {
                        if (log.Length >= MaxBytes)
                        {
                            // Unlike a rename, this works while someone reads the log, and
                            // both names exist at every moment.
                            using (FileStream older = Open(path + ".1"))
                            {
                                older.SetLength(0);
                                log.CopyTo(older);
                            }
                            log.SetLength(0);
                        }
                        log.Seek(0, SeekOrigin.End);
                        log.Write(data, 0, count);
                        isInLine = data[count - 1] != 10;
                        if (!isInLine) Monitor.PulseAll(writing);
                    }
                }
                catch (IOException) { }
                catch (UnauthorizedAccessException) { }
            }
        }

        // The rest of the app's own line may still be in the pipe.
        public static void AppendLine(string path, string text)
        {
            lock (writing)
            {
                if (isInLine) Monitor.Wait(writing, LineEndMilliseconds);
                byte[] line = Encoding.UTF8.GetBytes((isInLine ? "\r\n" : "") + text + "\r\n");
                Append(path, line, line.Length);
            }
        }

        public static Thread Follow(string path, Stream output)
        {
            Thread thread = new Thread(delegate()
            {
                byte[] buffer = new byte[65536];
                int count;
                using (output)
                    while ((count = output.Read(buffer, 0, buffer.Length)) > 0)
                        Append(path, buffer, count);
            });
            thread.IsBackground = true;
            thread.Start();
            return thread;
        }

        static FileStream Open(string path)
        {
            return File.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        }
    }
}
'@
}

function Write-Log([string]$Text) {
    $time = [DateTime]::Now.ToString('s').Replace('T', ' ')
    [Preflight.AppLog]::AppendLine($LogFile, "$time preflight: $Text")
}

function Write-Status {
    try { Write-File 'log/status' "$($Status.request) $(ConvertTo-Json -InputObject $Status -Compress)" }
    catch { Write-Log "cannot write the status: $_" }
}

# The phases are waiting, running, windowless, message-box and error-box.
function Set-Phase([string]$Phase, [string]$Detail) {
    if ($Status.phase -ne $Phase -or $Status.detail -ne $Detail) {
        $Status.phase, $Status.detail = $Phase, $Detail
        Write-Status
    }
}

function Test-NewRequest {
    (Read-File 'request') -ne $Status.request
}

# Return the launcher's lock, unless another process has it.
function Open-Lock {
    try { [IO.File]::Open("$App/log/lock", 'OpenOrCreate', 'Read', 'None') }
    catch [IO.IOException] { $null }
}

function Get-AppProcess {
    foreach ($id in [Preflight.AppJob]::GetProcessIds()) {
        if ($id -ne $PID) {
            Get-Process -Id $id -ErrorAction Ignore
        }
    }
}

function Find-AppProcess {
    # Look twice, since one look can miss a process that is just handing over to its child.
    foreach ($look in 1, 2) {
        if ($processes = Get-AppProcess | Where-Object { $_.Name -notmatch $Bystanders }) {
            return $processes
        }
    }
}

# After Ctrl+C, a batch file waits for an answer, so it does not count.
function Find-AppProgram {
    Find-AppProcess | Where-Object { $_.Name -ne 'cmd' }
}

function Wait-Closed([scriptblock]$Remaining) {
    $waited = [Diagnostics.Stopwatch]::StartNew()
    while ((& $Remaining) -and $waited.Elapsed.TotalSeconds -lt $CloseSeconds) {
        Start-Sleep -Milliseconds 100
    }
}

# The sender of Ctrl+C has to leave its console, which would end the launcher's scheduled task.
function Send-Interrupt([int[]]$Ids) {
    $line = "-NoProfile -NonInteractive -ExecutionPolicy Bypass -File `"$PSCommandPath`" interrupt $Name $Ids"
    $start = [Diagnostics.ProcessStartInfo]::new((Get-Process -Id $PID).Path, $line)
    $start.UseShellExecute = $false
    $start.CreateNoWindow = $true
    try { $null = [Diagnostics.Process]::Start($start).WaitForExit(1000 * $InterruptSeconds) }
    catch { Write-Log "cannot send Ctrl+C: $_" }
}

# Ask the windows to close, then press Ctrl+C, and kill what is left. Any process may end by itself meanwhile.
function Stop-AppProcess {
    $asked = foreach ($process in Get-AppProcess) {
        try { if ($process.CloseMainWindow()) { $process.Id } } catch { continue }
    }
    if ($asked) {
        Wait-Closed { Find-AppProcess }
    }
    if ($others = Find-AppProgram | Where-Object { $_.Id -notin $asked }) {
        Send-Interrupt $others.Id
        Wait-Closed { Find-AppProgram }
    }
    while ($left = Get-AppProcess) {
        foreach ($process in $left) {
            try { $process.Kill() } catch { continue }
        }
        Start-Sleep -Milliseconds 100
    }
}

function Format-Argument([string]$Text) {
    if ($Text -match '^[\w./:\\-]+\z') {
        return $Text
    }
    '"' + ($Text -replace '(\\*)"', '$1$1\"' -replace '(\\+)\z', '$1$1') + '"'
}

function Test-Executable([string]$Path) {
    $stream = [IO.File]::Open($Path, 'Open', 'Read', 'ReadWrite, Delete')
    try { $stream.ReadByte() -eq 0x4D -and $stream.ReadByte() -eq 0x5A } finally { $stream.Dispose() }
}

function Format-Literal([string]$Text) {
    "'" + ($Text -replace '[''\u2018-\u201B]', '$0$0') + "'"
}

# Return code that runs a script as -File does, but prints UTF-8. Like a batch file, it fails if the
# program on its last line is missing.
function Format-ScriptCall([string]$Path, [string[]]$Arguments) {
    $words = foreach ($argument in $Arguments) {
        if ($argument -match '^--?[a-z]\w*(:\$(true|false))?\z') { $argument }
        elseif ($argument -match '^(-[a-z]\w*:)(.+)\z') { $Matches[1] + (Format-Literal $Matches[2]) }
        else { Format-Literal $argument }
    }
    $lastLine = [IO.File]::ReadAllText($Path).TrimEnd().Split("`n").Count
    @(
        'try { [Console]::OutputEncoding = [Text.UTF8Encoding]::new($false) } catch { $Error.Clear() }'
        ". $(Format-Literal $Path) $words"
        'if (-not $?) { Set-StrictMode -Off; if ($LASTEXITCODE) { exit $LASTEXITCODE } else { exit 1 } }'
        'Set-StrictMode -Off'
        '$isMissing = $Error[0].FullyQualifiedErrorId -eq ''CommandNotFoundException'''
        'exit [int]($isMissing -and $Error[0].InvocationInfo.ScriptLineNumber -eq {0})' -f $lastLine
    ) -join '; '
}

# Return the program that runs a file, and its first arguments.
function Resolve-Command([string]$Path) {
    $type = [IO.Path]::GetExtension($Path)
    if ($type -in '', '.exe', '.cmd', '.bat' -or (Test-Executable $Path)) {
        return $Path
    }
    $program = [Preflight.FileType]::FindProgram($type)
    if ($type -eq '.jar') {
        $folder = if ($env:JAVA_HOME) { "$env:JAVA_HOME/bin" } else { $App }
        if ($java = Find-Program @{ folder = $folder; command = 'java' }) {
            return $java, '-jar', $Path
        }
        # A Java that was installed after the sign-in is not in our PATH.
        if ($program -match 'javaw?\.exe$') {
            return $program, '-jar', $Path
        }
        throw 'a .jar file needs Java, which is not in the PATH'
    }
    if (-not $program) {
        throw "no program opens $type files; install one, or make it the command and put the file into args"
    }
    $program, $Path
}

function New-StartInfo([psobject]$Settings) {
    $file = Find-Program $Settings
    if (-not $file) {
        throw "$($Settings.command) was not found"
    }
    $program, $arguments = @(if ($file -like '*.ps1') {
        (Get-Process -Id $PID).Path, '-NoProfile', '-NonInteractive', '-ExecutionPolicy', 'Bypass', '-Command'
        Format-ScriptCall $file $Settings.args
    }
    else {
        Resolve-Command $file
        foreach ($argument in $Settings.args) { "$argument" }
    })
    $line = @(foreach ($argument in $arguments) { Format-Argument $argument }) -join ' '
    $start = [Diagnostics.ProcessStartInfo]::new($program, $line)
    $folder = if ([IO.Directory]::Exists($Settings.folder)) { $Settings.folder } else { $env:USERPROFILE }
    $start.WorkingDirectory = [IO.Path]::GetFullPath($folder)
    $start.UseShellExecute = $false
    $start.CreateNoWindow = $true  # hides only a console
    $start.RedirectStandardOutput = $true
    $start.RedirectStandardError = $true
    $start.EnvironmentVariables['PYTHONUNBUFFERED'] = '1'  # or a crash loses the last lines
    $start.EnvironmentVariables['PYTHONIOENCODING'] = 'utf-8'  # or printing to a pipe can fail
    $start.EnvironmentVariables['NO_COLOR'] = '1'  # a program may take the log for a terminal
    if ($variables = Read-Json 'environment.json') {
        foreach ($variable in $variables.PSObject.Properties) {
            $start.EnvironmentVariables[$variable.Name] = $variable.Value
        }
    }
    $start
}

function Start-Unbuffered([Diagnostics.ProcessStartInfo]$Start) {
    $variables = foreach ($key in $Start.EnvironmentVariables.get_Keys()) { "$key=$($Start.EnvironmentVariables[$key])" }
    $line = "`"$($Start.FileName)`" $($Start.Arguments)".TrimEnd()
    $pipes = foreach ($stream in 1, 2) {
        [IO.Pipes.AnonymousPipeServerStream]::new([IO.Pipes.PipeDirection]::In, [IO.HandleInheritability]::Inheritable)
    }
    try {
        $output, $errors = foreach ($pipe in $pipes) { $pipe.ClientSafePipeHandle.DangerousGetHandle() }
        [Preflight.UnbufferedProgram]::Start($line, $Start.WorkingDirectory, [string[]]$variables, $output, $errors)
        $pipes
    }
    finally {
        foreach ($pipe in $pipes) { $pipe.DisposeLocalCopyOfClientHandle() }
    }
}

# Return the new process and its two output streams. A shell gets plain pipes, since a table that it
# handed on could override the redirections in its script.
function Start-Command([psobject]$Settings) {
    $start = New-StartInfo $Settings
    if ($start.FileName -like '*.exe' -and [IO.Path]::GetFileNameWithoutExtension($start.FileName) -notin $Shells) {
        try { return Start-Unbuffered $start }
        catch { Write-Log "trying again with buffered output: $($_.Exception.GetBaseException().Message)" }
    }
    $process = [Diagnostics.Process]::Start($start)
    [Preflight.AppProcess]::new($process.Id), $process.StandardOutput.BaseStream, $process.StandardError.BaseStream
}

function Test-Server([Uri]$Page) {
    $families = @('InterNetwork'; if ([Net.Sockets.Socket]::OSSupportsIPv6) { 'InterNetworkV6' })
    if ($Page.HostNameType -ne 'Dns') {
        $families = @([Net.IPAddress]::Parse($Page.DnsSafeHost).AddressFamily)
    }
    foreach ($family in $families) {
        $client = [Net.Sockets.TcpClient]::new([Net.Sockets.AddressFamily]$family)
        $attempt = $client.ConnectAsync($Page.DnsSafeHost, $Page.Port)
        $null = [Threading.Tasks.Task]::WaitAny([Threading.Tasks.Task[]]@($attempt), 2000)
        $isUp = $attempt.Status -eq 'RanToCompletion'
        $client.Close()
        if ($isUp) {
            return $true
        }
    }
    $false
}

# Wait for the server of a browser's page, and return the page if that is in vain. The browser then
# starts anyway, since it may have a proxy or a copy of the page.
function Wait-Server([string]$Url) {
    $page = $null
    $Url = $Url -replace '^(?=localhost|127\.)', 'http://'
    if ($Url -notmatch '^https?://' -or -not [Uri]::TryCreate($Url, [UriKind]::Absolute, [ref]$page) -or (Test-Server $page)) {
        return
    }
    Write-Log "waiting for $($page.Authority)"
    $deadline = (Get-Clock) + $ServerSeconds
    while (-not (Test-NewRequest) -and -not (Test-Server $page)) {
        if ((Get-Clock) -ge $deadline) {
            Write-Log "$($page.Authority) does not answer: starting the browser without it"
            return $page
        }
        Start-Sleep -Seconds 1
    }
}

function Format-ExitCode([int]$Code) {
    $hex = $Code.ToString('X8')
    if ($ExitHints[$hex]) { "exit code 0x${hex}: $($ExitHints[$hex])" }
    elseif ($Code -lt -65536) { "exit code 0x$hex" }
    else { "exit code $Code" }
}

# A task dialog, such as Electron's, draws its text itself.
function Read-TaskDialog([IntPtr]$Handle) {
    try {
        Add-Type -AssemblyName 'UIAutomationClient', 'UIAutomationTypes'
        $dialog = ('Windows.Automation.AutomationElement' -as [type])::FromHandle($Handle)
        foreach ($part in $dialog.FindAll('Descendants', ('Windows.Automation.Condition' -as [type])::TrueCondition)) {
            if ($part.Current.ControlType.ProgrammaticName -eq 'ControlType.Text') {
                $part.Current.Name
            }
        }
    }
    catch {
        Write-Log "cannot read the error box: $_"
    }
}

# Return an error box that nobody has answered, or whose program has no other kind of window.
function Find-ErrorBox([hashtable]$Boxes, [object[]]$Windows) {
    $working = @(foreach ($window in $Windows) {
        if ($window.IsGraphical -and -not $window.IsErrorBox()) {
            $window.ProcessId
        }
    })
    foreach ($window in $Windows) {
        $box = $Boxes[$window.Handle]
        if ($box -and ((Get-Clock) -ge $box.deadline -or $window.ProcessId -notin $working)) {
            return $box
        }
    }
}

# Log each new error box, even one over a window that works. Keep the open ones in a map by handle.
function Update-ErrorBox([hashtable]$Boxes, [object[]]$Windows) {
    foreach ($handle in @($Boxes.Keys)) {
        if (-not ($Windows | Where-Object { $_.Handle -eq $handle -and $_.IsErrorBox() })) {
            $Boxes.Remove($handle)
        }
    }
    foreach ($window in $Windows) {
        if (-not $Boxes.ContainsKey($window.Handle) -and $window.IsErrorBox()) {
            $text = $window.ReadMessage()
            if ($window.IsTaskDialog()) {
                $text += " $(Read-TaskDialog $window.Handle)"
            }
            Write-Log "it shows a message box: $text"
            $text = ($text -replace '[\s\p{Cc}]+', ' ').Trim(': '.ToCharArray()) -replace '^(.{300}).+', '$1...'
            $Boxes[$window.Handle] = @{ text = $text; deadline = (Get-Clock) + $AnswerSeconds }
        }
    }
}

# Bring the largest window to the front while it is new. Once that has worked, it only takes the focus
# back from the desktop, so that two apps do not fight for it.
function Update-Focus([hashtable]$Focus, [object[]]$Windows) {
    $largest = $null
    foreach ($window in $Windows) {
        if ($window.Area -gt [long]$largest.Area -and $window.IsGraphical) {
            $largest = $window
        }
    }
    if (-not $largest) {
        return
    }
    if (-not $Focus.ContainsKey($largest.Handle)) {
        $Focus[$largest.Handle] = @{ deadline = (Get-Clock) + $FocusSeconds; isDone = $false }
    }
    $attempt = $Focus[$largest.Handle]
    if ((Get-Clock) -lt $attempt.deadline -and -not (Test-File 'log/paused') -and $largest.TakeFocus($attempt.isDone)) {
        $attempt.isDone = $true
    }
}

# Wait a moment, and add the job's new processes to a map by ID. A bad build may end within
# milliseconds, so look often at first.
function Add-NewProcess([hashtable]$Living) {
    $looks = if ((Get-Clock) - $Status.started -lt $StableSeconds) { 25 } else { 1 }
    foreach ($process in [Preflight.AppProcess]::Collect([int[]](@($Living.Keys) + $PID), $looks, 250)) {
        if ($process.Name -match $Bystanders) {
            $process.Close()
            continue
        }
        $Living[$process.Id] = $process
        if ($parent = $Living[$process.ParentId]) {
            $parent.Adopt($process)
        }
    }
}

# Remove the processes that have ended from the map, and return them in that order.
function Remove-EndedProcess([hashtable]$Living) {
    foreach ($process in @($Living.Values | Where-Object { $_.HasEnded() } | Sort-Object -Property Ended)) {
        # Its script may have killed it on purpose, unless that is a batch file which was waiting for it.
        $wasAwaited = $process.Parent.Name -eq 'cmd' -and -not $process.IsInBackground
        $process.HasFailed = $process.ExitCode -and ($wasAwaited -or $process.ExitCode -notin $KillCodes)
        $Living.Remove($process.Id)
        $process.Close()
        $process
    }
}

# Note the largest window of each process, and return those that show their first.
function Update-WindowArea([hashtable]$Living, [object[]]$Windows) {
    $now = [DateTime]::UtcNow.ToFileTimeUtc()
    foreach ($window in $Windows) {
        $owner = $Living[$window.ProcessId]
        if ($window.IsGraphical -and $window.Area -gt $owner.Area) {
            if (-not $owner.Area) {
                $owner.Shown = $now
                $owner
            }
            $owner.Area = $window.Area
        }
    }
}

# Return whether a process has made way for a newer one, as a stub or a splash screen does: for a
# later window, or soon after it started a server.
function Test-Handover([object]$Ended, [hashtable]$Living) {
    foreach ($other in $Living.Values) {
        $overlap = [TimeSpan]::FromTicks($Ended.Ended - $other.Created)
        $isSuccessor = $other.Area -or $overlap.TotalSeconds -lt $HandoverSeconds
        if ($other.Created -ge $Ended.Created -and $other.Shown -ge $Ended.Shown -and $isSuccessor) {
            return $true
        }
    }
    $false
}

# Return whether a process that has ended was the exhibit, judging by those that live on.
function Test-Exhibit([object]$Ended, [hashtable]$Living, [object]$Command) {
    $isClean = $Ended.ExitCode -eq 0
    $isEarly = (Get-Clock) - $Status.started -lt $StableSeconds
    if (-not $Ended.Area -and ($Ended -ne $Command -or $Ended.Name -in $Shells)) {
        return $false  # a helper, or a script
    }
    if ($isClean -and $isEarly -and (Test-Handover $Ended $Living)) {
        return $false
    }
    if ($Living[$Ended.ParentId].Area -or $Living[$Command.Id].Area) {
        return $false  # the exhibit opened it, as a menu opens a game
    }
    if ($isClean -and $Living[$Command.Id] -and $Command.Name -notin $Shells) {
        return $false  # a server opened it
    }
    foreach ($other in $Living.Values) {
        $isNext = $other.Area -and $other.Created -gt $Ended.Created
        if ($isNext -and $other.Area -ge $Ended.Area -and -not $Ended.HasFailed) {
            return $false  # the script has replaced it
        }
        if ($isClean -and $other.Area -gt $Ended.Area) {
            return $false  # a helper that was closed
        }
    }
    $true
}

# A script need not pass on the exit code of its last program. Those of tools like robocopy mean little.
function Test-LastStepFailed([object]$Command) {
    $Command.Name -in $Shells -and $Command.LastChild.ExitCode -and -not $Command.LastChild.IsSystemTool
}

# Return whether a script has left nothing but a "pause", or only helpers after its last program.
# If that failed, a window of half the screen is no helper. If it served for a while and ended with 0,
# no window is, and nothing that it may have started.
function Test-OnlyHelpers([hashtable]$Run) {
    $command, $last = $Run.command, $Run.command.LastChild
    $programs = @($Run.living.Values | Where-Object { $_.Name -ne 'cmd' })
    $isAtEnd = if ($command.Ended) { $last.Ended -le $command.Ended } else { $command.Name -eq 'cmd' }
    if ($isAtEnd -and (Test-LastStepFailed $command)) {
        $programs = @($programs | Where-Object { 2 * $_.Area -ge [Preflight.AppWindow]::ScreenArea() })
    }
    elseif ($isAtEnd -and $command.Name -in $Shells -and $last -and -not $last.IsSystemTool -and $last.EndedAfter($HealthySeconds)) {
        $programs = @($programs | Where-Object { $_.Area -or $_.Parent -eq $last })
    }
    -not $programs.Count
}

# Notice that a script has started its failed program again, with no window left. The uptime begins
# anew. A short run is no crash, since the script may be polling for a device or a server.
function Update-ScriptRestart([hashtable]$Run) {
    $old, $new = $Run.program, $Run.command.LastProgram
    $Run.program = $new
    $isRepeated = $Run.command.Name -in $Shells -and $old -and $old -ne $new -and $old.Name -eq $new.Name
    $hasFailed = $old.ExitCode -and -not $old.IsInBackground -and ($old.HasFailed -or $old.ExitCode -ne $StopProcessCode)
    if (-not $isRepeated -or -not $hasFailed -or ($Run.living.Values | Where-Object { $_.Area })) {
        return
    }
    $cause = Format-ExitCode $old.ExitCode
    Write-Log "the script runs $($old.Name) again after $cause"
    $Status.started = Get-Clock
    if ($old.EndedAfter($HealthySeconds) -and -not (Get-Obstacle)) { Add-Crash $cause (Get-FirstStart) }
    else { Write-Status }
}

# Take note of the processes that have ended. Return the exit code and the time once the exhibit is
# gone for good: unless it has failed, a script has some time to open its next window.
function Find-End([hashtable]$Run) {
    $now = Get-Clock
    foreach ($process in @(Remove-EndedProcess $Run.living)) {
        $isCommand = $process -eq $Run.command
        if ($isCommand -or $process.Area -or -not $Run.living.Count) {
            Write-Log "$($process.Name) ended with $(Format-ExitCode $process.ExitCode)".TrimStart()
        }
        $Run.lastEnd = @{ code = $process.ExitCode; time = $now }
        $isExhibit = Test-Exhibit $process $Run.living $Run.command
        if (($isCommand -and $process.ExitCode) -or ($isExhibit -and $process.HasFailed)) {
            return $Run.lastEnd
        }
        if ($isExhibit -and -not $Run.exhibitEnd.code) {
            $Run.exhibitEnd = $Run.lastEnd
        }
    }
    $Run.isDown = $Run.exhibitEnd -or (Test-OnlyHelpers $Run)
    $end = if ($Run.exhibitEnd) { $Run.exhibitEnd } else { $Run.lastEnd }
    if (-not $end.code -and -not $Run.exhibitEnd -and (Test-LastStepFailed $Run.command)) {
        $end = @{ code = $Run.command.LastChild.ExitCode; time = $end.time }
    }
    if ((-not $Run.living.Count -and -not (Find-AppProcess)) -or ($Run.exhibitEnd -and (Test-File 'log/paused'))) {
        return $end
    }
    if ($Run.isDown -and $now - $end.time -ge $WindowSeconds) {
        Write-Log 'only a script or helpers are left'
        return $end
    }
}

# Return the exhibit's end, or nothing if it is to be closed.
function Watch-App([object]$Command, [hashtable]$Living, [Uri]$MissingPage) {
    $run = @{ command = $Command; living = $Living; lastEnd = @{ code = 0; time = Get-Clock } }
    $focus = @{}
    $boxes = @{}
    $probeDue = 0
    while (-not (Test-NewRequest)) {
        Add-NewProcess $Living
        if ($end = Find-End $run) {
            return $end
        }
        Update-ScriptRestart $run
        if ($MissingPage -and (Get-Clock) -ge $probeDue -and -not (Test-File 'log/paused')) {
            if (Test-Server $MissingPage) {
                Write-Log "$($MissingPage.Authority) answers now: starting the browser again"
                return
            }
            $probeDue = (Get-Clock) + $ProbeSeconds
        }
        $windows = [Preflight.AppWindow]::Of([int[]]@($Living.Keys))
        foreach ($process in Update-WindowArea $Living $windows) {
            Write-Log "$($process.Name) has a window"
            $run.exhibitEnd = $null
        }
        Update-Focus $focus $windows
        $isUp = $Living[$Command.Id] -or $windows.Count -or @($Living.Values | Where-Object { $_.Area }).Count
        Update-ErrorBox $boxes $windows
        $box = Find-ErrorBox $boxes $windows
        if ($box) { Set-Phase 'error-box' $box.text }
        elseif ($boxes.Count -and -not $run.isDown) { Set-Phase 'message-box' }
        elseif ($isUp -and -not $run.isDown) { Set-Phase 'running' }
        else { Set-Phase 'windowless' }
    }
}

# Run the app once. If that ends in a crash, return its cause.
function Invoke-App {
    $living = @{}
    $readers = @()
    try {
        $settings = Read-Json 'settings.json'
        $missingPage = Wait-Server $settings.page
        if (Test-NewRequest) {
            return
        }
        $Status.started = Get-Clock
        Write-Log "starting $($settings.command)"
        $process, $streams = Start-Command $settings
        $living[$process.Id] = $process
        $readers = foreach ($stream in $streams) { [Preflight.AppLog]::Follow($LogFile, $stream) }
        $end = Watch-App $process $living $missingPage
        if ($end -and ($end.code -or $end.time - $Status.started -lt $HealthySeconds)) {
            Format-ExitCode $end.code
        }
    }
    catch {
        $failure = $_.Exception.GetBaseException()
        $hint = $StartHints[[int]$failure.NativeErrorCode]
        $cause = "cannot start: $(if ($hint) { $hint } else { $failure.Message })"
        Write-Log $cause
        $cause
    }
    Set-Phase 'waiting'
    Stop-AppProcess
    $living.Values | ForEach-Object { $_.Close() }
    $readers | ForEach-Object { $null = $_.Join(1000) }
}

# Return when the app first started since the last deploy or requested restart, which may be now.
function Get-FirstStart {
    if ((Read-File 'log/first-start') -match '^(\S*) (\d+)$' -and $Matches[1] -eq $Status.request) {
        return [long]$Matches[2]
    }
    $now = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds()
    try { Write-File 'log/first-start' "$($Status.request) $now" }
    catch { Write-Log "cannot note the first start: $_" }
    $now
}

function Add-Crash([string]$Cause, [long]$FirstStart) {
    $now = Get-Clock
    $isFirstHour = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds() - $FirstStart -lt $HourSeconds
    if ($isFirstHour -or ($Status.crashes -and $now - $Status.crashed -lt $HourSeconds)) {
        $Status.unhealthyUntil = $now + $HourSeconds
    }
    $Status.crashes += 1
    $Status.crashed, $Status.cause = $now, $Cause
    Write-Status
}

# Keep the app running until the next request, which begins the count of crashes anew.
function Invoke-Request {
    $Status = @{ request = Read-File 'request'; started = Get-Clock; crashes = 0; unhealthyUntil = 0 }
    Set-Phase 'waiting'
    $delay, $due = 1, (Get-Clock)
    while ((Test-File 'settings.json') -and -not (Test-NewRequest)) {
        if ((Get-Obstacle) -or (Get-Clock) -lt $due) {
            Start-Sleep -Milliseconds 250
            continue
        }
        $firstStart = Get-FirstStart
        $cause = Invoke-App
        if ((Get-Obstacle) -or (Test-NewRequest)) {
            Write-Log 'closed on request'
            continue
        }
        if ($cause) {
            Add-Crash $cause $firstStart
        }
        if (-not $cause -or (Get-Clock) - $Status.started -ge $StableSeconds) {
            $delay = 1
        }
        Write-Log "next start in $delay s"
        $due = (Get-Clock) + $delay
        $delay = [Math]::Min(2 * $delay, $MaxDelaySeconds)
    }
}

function Invoke-Launcher {
    if ($ExecutionContext.SessionState.LanguageMode -ne 'FullLanguage') {
        throw 'an AppLocker or WDAC policy restricts PowerShell for the account'
    }
    # Test-Launcher holds the lock for a moment.
    for ($attempt = 1; -not ($lock = Open-Lock); $attempt++) {
        if ($attempt -eq 10) {
            return
        }
        Start-Sleep -Milliseconds 130
    }
    foreach ($file in 'status', 'paused', 'failure') {
        [IO.File]::Delete("$App/log/$file")
    }
    Import-NativeCode
    [Preflight.AppJob]::Enter()
    [Preflight.AppConsole]::AllowInterrupts()
    while (Test-File 'settings.json') {
        Invoke-Request
    }
    $lock.Dispose()
}

# Nobody sees the launcher's own output. This uses only what a restricted PowerShell allows.
function Write-Failure([string]$Text) {
    Set-Content -LiteralPath "$App/log/failure" -Value $Text -Encoding UTF8
    $time = (Get-Date -Format 's') -replace 'T', ' '
    Add-Content -LiteralPath $LogFile -Value "$time preflight: the launcher failed: $Text" -Encoding UTF8
}

# --- Control, by an administrator

function Get-AppName {
    [IO.Directory]::GetDirectories($PSScriptRoot) | ForEach-Object { [IO.Path]::GetFileName($_) } | Sort-Object
}

function Invoke-ForApp([string[]]$Names, [scriptblock]$Action) {
    foreach ($Name in $Names) {
        $App = Join-Path $PSScriptRoot $Name
        & $Action
    }
}

function Test-Launcher {
    $lock = Open-Lock
    if ($lock) {
        $lock.Dispose()
    }
    -not $lock
}

function Wait-Until([scriptblock]$Condition, [string]$Failure) {
    $deadline = (Get-Clock) + $PatienceSeconds
    while (-not (& $Condition)) {
        if ((Get-Clock) -gt $deadline) {
            throw "${Failure}: restart the machine"
        }
        Start-Sleep -Milliseconds 100
    }
}

function Test-SignedIn {
    $account = (Read-Json 'settings.json').account -replace '^.*\\|@.*$'
    foreach ($process in Get-Process -IncludeUserName -ErrorAction Ignore) {
        if ($process.SessionId -ne 0 -and $account -and ($process.UserName -replace '^.*\\') -eq $account) {
            return $true
        }
    }
    $false
}

function Test-LauncherMissing {
    -not (Test-Launcher) -and (Test-SignedIn)
}

# Return why there is no launcher, although the account is signed in.
function Get-LauncherProblem {
    if ($failure = (Read-File 'log/failure').Trim()) {
        return "its launcher failed: $failure"
    }
    $task = "the scheduled task \Preflight\$Name"
    if (Get-Command -Name 'Get-ScheduledTaskInfo' -ErrorAction Ignore) {
        if ($info = Get-ScheduledTaskInfo -TaskPath '\Preflight\' -TaskName $Name -ErrorAction SilentlyContinue) {
            $task += ' (last result 0x{0:X})' -f $info.LastTaskResult
        }
    }
    "its account is signed in, but $task has started no launcher: check that the task is enabled, " +
        'and that no antivirus software or policy blocks conhost.exe or powershell.exe'
}

function Start-Task {
    $ErrorActionPreference = 'Continue'
    $output = & schtasks.exe '/Run' '/TN' "\Preflight\$Name" 2>&1
    if ($LASTEXITCODE) {
        throw "cannot start the launcher of ${Name}: $output"
    }
}

function Start-Launcher {
    [IO.File]::Delete("$App/log/failure")
    $deadline, $due = ((Get-Clock) + $PatienceSeconds), 0
    while (-not ((Test-Launcher) -and (Test-File 'log/status'))) {
        if ((Read-File 'log/failure') -or (Get-Clock) -gt $deadline) {
            throw "$Name is not running: $(Get-LauncherProblem)"
        }
        if ((Get-Clock) -ge $due) {  # Windows ignores a start while the task is still ending
            Start-Task
            $due = (Get-Clock) + 5
        }
        Start-Sleep -Milliseconds 100
    }
}

# The launcher of release 0.5.0 writes four words as its status.
function Test-OldLauncher {
    (Read-File 'log/status') -match '^\S* \w+ \d+ \d+$'
}

# It ends when it finds no settings. Return whether it was running.
function Stop-OldLauncher {
    $isRunning = Test-Launcher
    if ($isRunning) {
        $settings = Read-File 'settings.json'
        [IO.File]::Delete("$App/settings.json")
        try { Wait-Until { -not (Test-Launcher) } "the launcher of $Name does not end" }
        finally { Write-File 'settings.json' $settings }
    }
    if (Test-OldLauncher) {
        [IO.File]::Delete("$App/log/status")
    }
    $isRunning
}

# Write the file that keeps the app closed, and wait until the launcher has closed it.
function Close-App([string]$Reason) {
    $request = [Guid]::NewGuid().ToString()
    Write-File $Reason $request
    Write-File 'request' $request
    Wait-Until { (Read-File 'log/status').StartsWith($request) -or -not (Test-Launcher) } "$Name does not end"
}

function Get-NewSettingsFile {
    $SettingsFiles | Where-Object { (Test-File "next/$_") -and -not (Read-File "next/$_").Equals((Read-File $_)) }
}

function Test-Program {
    $settings = Read-Json 'next/settings.json'
    -not $settings -or (Find-Program $settings)
}

function Open-App([bool]$WithNewSettings) {
    Close-App 'held'  # an earlier hold may have expired
    $needsLauncher = (Test-OldLauncher) -and (Stop-OldLauncher)
    if ($WithNewSettings) {
        foreach ($file in Get-NewSettingsFile) {
            Write-File $file (Read-File "next/$file")
        }
    }
    [IO.File]::Delete("$App/held")
    if ($needsLauncher) {
        Start-Launcher
    }
}

function Test-RestartDue {
    (Test-File 'stopped') -or (Test-File 'held') -or (Get-NewSettingsFile) -or (Test-OldLauncher)
}

function Get-Description {
    if ($obstacle = Get-Obstacle) { "$Name is $obstacle" }
    elseif (Test-Launcher) { "$Name is started" }
    else { "$Name starts when its account next signs in" }
}

function Assert-Program {
    if (Test-Program) {
        return
    }
    $settings = Read-Json 'next/settings.json'
    $advice = 'check command'
    if ([IO.Directory]::Exists($settings.folder)) {
        foreach ($folder in [IO.Directory]::GetDirectories($settings.folder)) {
            if ($file = Find-Program @{ folder = $folder; command = $settings.command }) {
                $advice = "it is at $file, so correct command, or raise strip_components for an archive"
            }
        }
    }
    throw "$($settings.command) is neither in $($settings.folder) nor in the PATH: $advice"
}

# Return what an app with these settings runs. A program in its folder counts by its content.
function Get-Fingerprint([string]$SettingsFolder) {
    $settings = Read-Json "$SettingsFolder/settings.json"
    if (-not $settings) {
        return ''
    }
    $origin = ''
    if ([IO.Directory]::Exists($settings.folder)) {
        $origin = [IO.Path]::GetFullPath($settings.folder)
        $program = Find-Program $settings
        if ($program -and $program.StartsWith($origin)) {
            $origin = (Get-FileHash -LiteralPath $program).Hash
        }
    }
    $variables = Read-File "$SettingsFolder/environment.json"
    @($settings.account, $settings.command, $variables, $origin) + $settings.args -join "`n"
}

# If this app is new and runs the same as another, as after a rename, return the other's name.
function Find-Twin {
    if ((Test-File 'settings.json') -or -not ($ours = Get-Fingerprint 'next')) {
        return
    }
    foreach ($other in Get-AppName) {
        if ($ours.Equals((Get-Fingerprint "../$other"))) {
            return $other
        }
    }
}

# A pause ends with its launcher.
function Test-Paused {
    (Test-File 'log/paused') -and (Test-Launcher)
}

# During a pause, an app that we closed would not come back.
function Assert-NotPaused {
    if (Test-Paused) {
        throw "$Name is paused: run 'preflight-app resume' first"
    }
}

function Start-App {
    Assert-NotPaused
    Assert-Program
    if ($twin = Find-Twin) {
        $folder = (Read-Json "../$twin/settings.json").folder
        throw ("$Name would be a second copy of ${twin}: to rename it, first give $twin 'state: absent', " +
            "and give $Name 'folder: $folder'; to run both, give them different args or environment")
    }
    if ($Verb -ne 'start' -or (Test-RestartDue)) {
        Open-App $true
        [IO.File]::Delete("$App/stopped")
    }
    if (Test-LauncherMissing) {
        Start-Launcher
    }
    Get-Description
}

# next\ may hold the settings for a build that has not arrived, so keep the current ones.
function Restart-App {
    if (Test-File 'stopped') {
        throw (Get-Description)
    }
    if (-not (Test-File 'settings.json')) {
        throw "$Name has not been started"
    }
    Assert-NotPaused
    Open-App $false
    if (Test-LauncherMissing) {
        Start-Launcher
    }
    Get-Description
}

# Return where a build has to put the program, unless the machine has it elsewhere.
function Get-ProgramPath {
    if ($settings = Read-Json 'next/settings.json') {
        $command = [Environment]::ExpandEnvironmentVariables($settings.command)
        if ([IO.Path]::IsPathRooted($command) -or -not (Find-Program @{ folder = $App; command = $command })) {
            [IO.Path]::GetFullPath([IO.Path]::Combine($settings.folder, $command))
        }
    }
}

function Test-Started {
    (Test-Program) -and -not (Test-Paused) -and -not (Test-RestartDue) -and -not (Test-LauncherMissing)
}

function Remove-App {
    Close-App 'stopped'
    [IO.File]::Delete("$App/settings.json")
    Wait-Until { -not (Test-Launcher) } "the launcher of $Name does not end"
    [IO.Directory]::Delete($App, $true)
    "removed $Name"
}

# --- A swap of files

function Format-Path([string]$Path) {
    $text = [Environment]::ExpandEnvironmentVariables($Path) -replace '[\\/]+', '/' -replace '/\.(?=/)'
    while ($text -match '/[^/]+/\.\.(?=/|$)') {
        $text = $text.Replace($Matches[0], '')
    }
    $text.TrimEnd('/')
}

# Return the other apps whose folder, command, arguments or page lie in this app's folder.
function Find-Dependent {
    $own = Read-Json $(if (Test-File 'next/settings.json') { 'next/settings.json' } else { 'settings.json' })
    if (-not $own.folder) {
        return
    }
    $inFolder = [regex]::Escape((Format-Path $own.folder)) + '([/";]|$)'
    Invoke-ForApp @(@(Get-AppName) -ne $Name) {
        $settings = Read-Json 'settings.json'
        foreach ($word in @('', $settings.command, [Uri]::UnescapeDataString("$($settings.page)")) + $settings.args) {
            if ((Format-Path "$($settings.folder)/$word") -match $inFolder) {
                return $Name
            }
        }
    }
}

function Start-Swap {
    $apps = @(Find-Dependent) + $Name
    Invoke-ForApp $apps { if (-not (Test-File 'stopped')) { Assert-NotPaused } }
    Invoke-ForApp $apps { Close-App 'held' }
}

function Complete-Swap([bool]$HasSucceeded) {
    try {
        if ($HasSucceeded -or (Test-File 'held')) {
            Open-App ($HasSucceeded -and (Test-Program) -and -not (Find-Twin))
        }
    }
    finally {
        Invoke-ForApp @(Find-Dependent) { if (Test-File 'held') { Open-App $false } }
    }
}

# --- Health and status

function Format-Duration([long]$Seconds) {
    if ($Seconds -lt 120) { "$Seconds s" }
    elseif ($Seconds -lt 7200) { "$([Math]::Floor($Seconds / 60)) min" }
    elseif ($Seconds -lt 172800) { "$([Math]::Floor($Seconds / 3600)) h" }
    else { "$([Math]::Floor($Seconds / 86400)) d" }
}

# Return the launcher's $Status. The file is empty for a moment while it is written.
function Read-Status {
    foreach ($attempt in 1, 2, 3) {
        $text = Read-File 'log/status'
        if ($text -match '^\S* (\{.*\})$') {
            return ConvertFrom-Json -InputObject $Matches[1]
        }
        if ($text -match '^\S* (\w+) (\d+) (\d+)$') {  # release 0.5.0 counts only short runs in a row
            $isStable = $Matches[1] -eq 'running' -and (Get-Clock) - $Matches[2] -ge $StableSeconds
            $phase = if ($isStable -or $Matches[3] -eq '0') { $Matches[1] } else { 'waiting' }
            return @{ phase = $phase; started = [long]$Matches[2] }
        }
        Start-Sleep -Milliseconds 50
    }
}

# Return the app's row of "status", and under "problem" what keeps "health" from passing.
function Get-Report {
    $hasLauncher = Test-Launcher
    $status = if ($hasLauncher) { Read-Status } else { $null }
    $now = Get-Clock
    $uptime = if ($status.phase -in 'running', 'windowless', 'message-box', 'error-box') { $now - $status.started } else { $null }
    $crashAge = if ($status.crashes) { $now - $status.crashed } else { $null }
    $lastCrash = "$(Format-Duration $crashAge) ago ($($status.cause))"
    $hasCrashed = $now -lt [long]$status.unhealthyUntil
    $state, $problem = $(
        if (Test-File 'stopped') { 'stopped' }
        elseif (-not $hasLauncher) { 'not-running' }
        elseif (Test-File 'log/paused') { 'paused' }
        elseif (Test-Held) { 'updating' }
        elseif ($status.phase -eq 'error-box') { 'unhealthy', "shows an error box: `"$($status.detail)`"" }
        elseif ($hasCrashed -and $status.phase -eq 'waiting' -and $status.cause -like 'cannot start*') { 'unhealthy', $status.cause }
        elseif ($hasCrashed -and $status.crashes -eq 1) { 'unhealthy', "has crashed in its first hour, $lastCrash" }
        elseif ($hasCrashed) { 'unhealthy', "has crashed $($status.crashes) times, last $lastCrash" }
        elseif ($status.phase -eq 'windowless') { 'starting', 'has no window, and its command has ended' }
        elseif ([long]$uptime -lt $HealthySeconds) { 'starting', 'does not stay up' }
        elseif ($status.phase -eq 'message-box') { 'healthy', 'keeps showing message boxes' }
        else { 'healthy' }
    )
    $build = (Read-File 'build').Trim()
    if (-not $build) {
        $build = $null
    }
    [ordered]@{
        name = $Name
        state = $state
        build = $build
        uptime_s = $uptime
        crashes = [int]$status.crashes
        last_crash_s_ago = $crashAge
        last_crash_cause = $status.cause
        problem = $problem
    }
}

function Exit-Unhealthy([string]$Problem) {
    $tail = ((Read-File "log/$Name.log").TrimEnd().Split("`n") | Select-Object -Last 10) -join "`n"
    $tail.Substring([Math]::Max(0, $tail.Length - 2000))
    throw "$Name ${Problem}: see $LogFile"
}

function Exit-NotRunning {
    try { $isSignedIn = Test-SignedIn } catch { $isSignedIn = $false }  # only an administrator may ask
    if ($isSignedIn -or (Test-File 'log/failure')) {
        throw "$Name is not running: $(Get-LauncherProblem)"
    }
    throw "$Name is not running: sign its account in, or run 'preflight-app start $Name'"
}

function Test-Health {
    $deadline = (Get-Clock) + $PatienceSeconds
    while (-not ($obstacle = Get-Obstacle)) {
        $report, $isLate = (Get-Report), ((Get-Clock) -ge $deadline)
        if ($report.state -eq 'healthy' -and -not $report.problem) {
            return "$Name has been running for $($report.uptime_s) s"
        }
        if ($report.state -eq 'not-running' -and ($isLate -or (Get-Clock) -ge $BootSeconds)) {
            Exit-NotRunning
        }
        if ($report.state -eq 'unhealthy' -or $isLate) {
            Exit-Unhealthy $report.problem
        }
        Start-Sleep -Seconds 1
    }
    throw "$Name is $obstacle"
}

function Format-StatusTable([object[]]$Reports) {
    $rows = @(, @('APP', 'STATE', 'UPTIME', 'CRASHES', 'BUILD'))
    foreach ($report in $Reports) {
        $uptime = if ($null -ne $report.uptime_s) { Format-Duration $report.uptime_s } else { '-' }
        $last = if ($report.crashes) { ", last $(Format-Duration $report.last_crash_s_ago) ago" } else { '' }
        $build = if ($report.build) { $report.build } else { '-' }
        $rows += , @($report.name, $report.state, $uptime, "$($report.crashes)$last", $build)
    }
    $format = ''
    foreach ($column in 0, 1, 2, 3) {
        $width = ($rows | ForEach-Object { $_[$column].Length } | Measure-Object -Maximum).Maximum
        $format += "{$column,-$width}  "
    }
    foreach ($row in $rows) {
        "$format{4}" -f [object[]]$row
    }
}

# The settings of another account's app cannot be seen.
function Format-Status([bool]$AsJson) {
    $reports = @(Invoke-ForApp @(Get-AppName) {
        if ((Test-File 'settings.json') -or (Test-File 'next/settings.json')) { Get-Report }
    })
    $reports | ForEach-Object { $_.Remove('problem') }
    if ($AsJson) {
        $json = @($reports | ForEach-Object { ConvertTo-Json -InputObject $_ -Compress }) -join ','
        $escape = { '\u{0:x4}' -f [int]$args[0].Value[0] }  # whatever the code page
        [regex]::Replace("[$json]", '[^ -~]', $escape)
    }
    elseif ($reports) { Format-StatusTable $reports }
    else { 'this machine has no apps' }
}

# --- The command line

function Set-Pause([bool]$Paused) {
    if ($Name) {
        throw "'preflight-app $Verb' acts on all apps: leave out the name"
    }
    # The settings of another account's app cannot be seen.
    $folders = [IO.Directory]::GetDirectories($PSScriptRoot) | Where-Object { [IO.File]::Exists("$_/settings.json") }
    if (-not $folders) {
        throw 'this account has no apps: run this as the account that has, or as an administrator'
    }
    foreach ($folder in $folders) {
        if ($Paused) { [IO.File]::WriteAllText("$folder/log/paused", '') }
        else { [IO.File]::Delete("$folder/log/paused") }
    }
}

$usage = 'usage: preflight-app start|stop|restart|health NAME, preflight-app status [--json], or preflight-app pause|resume'
try {
    if ($Verb -eq 'status' -and $Name -in '', '--json', '-json') {
        Format-Status ([bool]$Name) | ForEach-Object { [Console]::Out.WriteLine($_) }  # never wrapped
        exit 0
    }
    if ($Verb -eq 'status' -or (-not $Name -and $Verb -notin 'pause', 'resume')) {
        throw $usage
    }
    if ($Name -match '[^\w-]' -or -not (Test-Path -LiteralPath $App -PathType Container)) {
        $names = Get-AppName
        throw "there is no app '$Name'; this machine has: $(if ($names) { $names } else { 'none' })"
    }
    switch ($Verb) {
        'start' { Start-App }
        'start-afresh' { Start-App }
        'restart' { Restart-App }
        'program' { [Console]::Out.WriteLine([Uri]::EscapeDataString("$(Get-ProgramPath)")) }  # whatever the code page
        'stop' { Close-App 'stopped'; "stopped $Name" }
        'remove' { Remove-App }
        'health' { Test-Health }
        'pause' { Set-Pause $true; "an app that you close stays closed until the next sign-in, or 'preflight-app resume'" }
        'resume' { Set-Pause $false }
        'is-started' { if (Test-Started) { Get-Description } else { exit 1 } }
        'hold' { Start-Swap }
        'release' { Complete-Swap $false }
        'renew' { Complete-Swap $true }
        'interrupt' { Import-NativeCode; [Preflight.AppConsole]::Interrupt([int[]]$args[2..$args.Count]); [Environment]::Exit(0) }
        'run' { try { Invoke-Launcher } catch { Write-Failure "$_"; throw } }
        default { throw $usage }
    }
}
catch {
    [Console]::Error.WriteLine($_.Exception.GetBaseException().Message)
    exit 1
}
