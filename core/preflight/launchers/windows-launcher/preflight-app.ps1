# Written by preflight/windows-launcher. Keeps apps running in a desktop, and controls them.
#
# The states of an app:
#   starting      it waits for wait_for or its next start, is younger than 15 s, or is still loading
#   healthy       it is up
#   unhealthy     it has crashed in its first hour or twice in an hour, keeps ending, or has had a fault for 10 s
#   stopped, paused, updating   it stays closed on request
#   not-running   it has no launcher, usually because its account is signed out
#
# The rule:
#   1. An app is up while its command runs or, if that exited with 0, a program that it left behind.
#      Otherwise it has ended, and is restarted. Any other exit code is a crash, and so is the failure
#      of a program that had a window. If the command had a window of its own, only what has started
#      in its last minute outlives it.
#   2. A fault that lasts is a crash too: 30 s without a window after it has shown one, 30 s of a failing
#      probe, or 60 s of a window that does not answer. In the first five minutes, a slow start is no fault.
#   3. A program, unlike a script, answers for the programs that it starts: their exit codes do not count.
#      While it runs, it need not replace their windows, or a splash screen of its own.
#   4. Crashes from before the machine's last change do not count. One in the minute after the sign-in
#      is not enough to be unhealthy.
#
# A scheduled task starts one launcher for each app, with "run". The launcher puts itself into a job
# object, so the app is the other processes of that job, and ends with it. Only the launcher can reach
# the app's windows, so an administrator asks it through files in the folder NAME beside this script:
#   settings.json, environment.json   how the app is started
#   next\        the same two, as the action wrote them. They take effect with the new build
#   stopped      the app must not run. It holds "declared" if the playbook says so
#   held         the same during a swap, for a limited time in case the controller is lost
#   request      changes whenever the app is to close, and to start afresh when it may
#   build        the name of the build, for "status"
#   ..\changed   gets a new token from each apply that changes the machine
#
# The account can write only to log\, which holds the log, the launcher's lock, and:
#   status        the request that was served last, and then the launcher's $Status as JSON
#   first-start   when the app's first hour began. It outlasts a reboot
#   failure       why the last launcher gave up
#   paused        the launcher leaves the app alone
#
# Functions act on the app in $Name and $App, which Invoke-ForApp sets to another.
$ErrorActionPreference = 'Stop'
$Verb, $Name = [string]$args[0], [string]$args[1]

$HealthySeconds = 15      # before this age, an app is starting
$SlowStartSeconds = 300   # up to this age, it may still be loading
$SplashSeconds = 15       # a window that lasts less may be a splash screen
$HandoverSeconds = 60     # before the end of a command with a window, in which its successor may start
$FaultSeconds = 10        # from a fault to the state unhealthy
$WindowSeconds = 30       # from the end of the last window to the restart
$IdleEndSeconds = 5       # the same for a browser that closes when it is idle
$ProbeFailSeconds = 30    # from the first failed probe to the restart
$HangSeconds = 60         # from a window's silence to the restart
$ProbeSeconds = 5         # between two tries of a probe
$TrySeconds = 5           # for one try
$CloseSeconds = 5         # the default of stop_timeout
$InterruptSeconds = 30    # for the PowerShell that sends Ctrl+C
$StableSeconds = 60       # the crash of a shorter run doubles the delay
$MaxDelaySeconds = 60
$HourSeconds = 3600
$SignInSeconds = 60       # the servers that an app needs may still be starting
$AnswerSeconds = 15       # for a visitor to close a message box
$FocusSeconds = 60        # for a new window to get the focus, since the desktop may still be loading
$ServerSeconds = 30       # for a page's server, before the browser starts without it
$HoldSeconds = 300
$PatienceSeconds = 120    # for a launcher or an app to come up
$BootSeconds = 600        # up to this uptime, a sign-in may still be on its way

$Bystanders = 'crash.?(pad|hand|help|report)|^(WerFault|conhost)$'  # do not keep an app running
$Shells = 'cmd', 'powershell', 'pwsh', 'wscript', 'cscript'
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
$OwnHolds = @{}  # the files "held" that this command has written

function Get-Clock {
    [long]([Diagnostics.Stopwatch]::GetTimestamp() / [Diagnostics.Stopwatch]::Frequency)
}

function Test-File([string]$File) {
    [IO.File]::Exists("$App/$File")
}

# Neither function locks the other out. A missing file reads as empty.
function Read-File([string]$File) {
    if (-not (Test-File $File)) { return '' }
    $reader = [IO.StreamReader]::new([IO.File]::Open("$App/$File", 'Open', 'Read', 'ReadWrite, Delete'))
    try { $reader.ReadToEnd() } finally { $reader.Dispose() }
}

function Write-File([string]$File, [string]$Text) {
    $bytes = [Text.Encoding]::UTF8.GetBytes($Text)
    $stream = [IO.File]::Open("$App/$File", 'Create', 'Write', 'ReadWrite, Delete')
    try { $stream.Write($bytes, 0, $bytes.Length); $stream.Flush($true) } finally { $stream.Dispose() }
}

function Read-Json([string]$File) {
    if ($text = Read-File $File) { ConvertFrom-Json -InputObject $text }
}

function Read-NewestSettings {
    Read-Json $(if (Test-File 'next/settings.json') { 'next/settings.json' } else { 'settings.json' })
}

# A new value already applies to the closing that brings it in.
function Get-StopTimeout {
    $seconds = (Read-NewestSettings).stop_timeout
    if ($null -eq $seconds) { $CloseSeconds } else { [int]$seconds }
}

# Return the token of the machine's last change, unless it is the known one. The file is empty during a write.
function Get-NewToken([string]$Known) {
    try { $token = (Read-File '../changed') -creplace '[^A-Za-z0-9-]' -replace '^(.{64}).+', '$1' } catch { return }
    if ($token -and $token -cne $Known) { $token }
}

function Format-Line([string]$Text, [int]$Length) {
    $line = ($Text -replace '\x1B\[[0-9;?]*[A-Za-z]' -replace '[\s\p{Cc}]+', ' ').Trim()
    if ($line.Length -gt $Length) { $line.Substring(0, $Length - 3) + '...' } else { $line }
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
            if ([IO.File]::Exists($path)) { return [IO.Path]::GetFullPath($path) }
        }
    }
}

# --- The calls to Windows

function Import-NativeCode {
    Add-Type -TypeDefinition @'
#pragma warning disable  // WebRequest is obsolete in PowerShell 7, and all that 5.1 has
using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Preflight {
public class AppJob {
    const int ProcessIdList = 3, ExtendedLimits = 9, FlagsOffset = 16, MaxProcesses = 4096;
    const int NoCrashDialog = 0x400, KillOnClose = 0x2000, FailCriticalErrors = 1;
    static readonly IntPtr job = CreateJobObjectW(IntPtr.Zero, IntPtr.Zero);
    static IntPtr probes = CreateJobObjectW(IntPtr.Zero, IntPtr.Zero);  // nested in the first, and new for each try

    [DllImport("kernel32.dll")] static extern int SetErrorMode(int mode);
    [DllImport("kernel32.dll")] static extern bool CloseHandle(IntPtr handle);
    [DllImport("kernel32.dll")] static extern IntPtr CreateJobObjectW(IntPtr security, IntPtr name);
    [DllImport("kernel32.dll")] static extern bool TerminateJobObject(IntPtr job, int code);
    [DllImport("kernel32.dll")] static extern bool IsProcessInJob(IntPtr process, IntPtr job, out bool result);
    [DllImport("kernel32.dll", SetLastError = true)] static extern bool AssignProcessToJobObject(IntPtr job, IntPtr process);
    [DllImport("kernel32.dll", SetLastError = true)]
    static extern bool SetInformationJobObject(IntPtr job, int kind, byte[] data, int size);
    [DllImport("kernel32.dll", SetLastError = true)]
    static extern bool QueryInformationJobObject(IntPtr job, int kind, [Out] byte[] data, int size, IntPtr used);

    public static void Enter() {
        // The app inherits this. Without it, a program that lacks a DLL waits behind a box of Windows.
        SetErrorMode(FailCriticalErrors);
        byte[] limits = new byte[IntPtr.Size == 8 ? 144 : 112];  // JOBOBJECT_EXTENDED_LIMIT_INFORMATION
        BitConverter.GetBytes(NoCrashDialog | KillOnClose).CopyTo(limits, FlagsOffset);
        using (Process self = Process.GetCurrentProcess())
            if (!SetInformationJobObject(job, ExtendedLimits, limits, limits.Length) || !AssignProcessToJobObject(job, self.Handle))
                throw new Win32Exception();
    }

    public static IEnumerable<int> GetProcessIds() {
        byte[] list = new byte[8 + MaxProcesses * IntPtr.Size];  // two counts, and then the IDs
        if (!QueryInformationJobObject(job, ProcessIdList, list, list.Length, IntPtr.Zero))
            throw new Win32Exception();
        for (int i = 0; i < BitConverter.ToInt32(list, 4); i++)
            yield return BitConverter.ToInt32(list, 8 + i * IntPtr.Size);
    }

    public static void AddProbe(IntPtr process) {
        CloseHandle(Interlocked.Exchange(ref probes, CreateJobObjectW(IntPtr.Zero, IntPtr.Zero)));
        AssignProcessToJobObject(probes, process);
    }

    public static void KillProbes() { TerminateJobObject(probes, 1); }
    public static bool IsProbe(IntPtr process) {
        bool result;
        return IsProcessInJob(process, probes, out result) && result;
    }
}

// Each try runs in the background. Its result is the reason for a failure, or else empty.
public class AppProbe {
    public static Task<string> Run(ProcessStartInfo start, int seconds) {
        Process process = Process.Start(start);
        AppJob.AddProbe(process.Handle);
        return Task.Run(() => {
            using (process) {
                bool hasEnded = process.WaitForExit(1000 * seconds);
                AppJob.KillProbes();
                return !hasEnded ? "no answer" : process.ExitCode == 0 ? "" : "exit code " + process.ExitCode;
            }
        });
    }

    public static Task<string> Ask(Uri address, int seconds) {
        return Task.Run(() => {
            try {
                if (address.Scheme == "tcp") new System.Net.Sockets.TcpClient(address.DnsSafeHost, address.Port).Close();
                else Get(address, seconds);
                return "";
            }
            catch (Exception error) {
                WebException refusal = error as WebException;
                using (HttpWebResponse response = refusal == null ? null : refusal.Response as HttpWebResponse)
                    return response == null ? error.GetBaseException().Message : "HTTP status " + (int)response.StatusCode;
            }
        });
    }

    // A page's server answers if its port is open, unless it says in time that the site behind it is away.
    // A login, a TLS error or a slow page is left to the browser.
    public static async Task<string> AskPage(Uri port, Uri page, int seconds) {
        Task patience = Task.Delay(1000 * (seconds - 1));  // ends before the caller gives up on this try
        string failure = await Ask(port, seconds).ConfigureAwait(false);
        if (failure != "") return failure;
        Task<string> answer = Ask(page, seconds);
        await Task.WhenAny(answer, patience).ConfigureAwait(false);
        string[] away = { "HTTP status 502", "HTTP status 503", "HTTP status 504" };
        return answer.IsCompleted && Array.IndexOf(away, answer.Result) >= 0 ? answer.Result : "";
    }

    static void Get(Uri address, int seconds) {
        if (ServicePointManager.SecurityProtocol != 0)  // an older .NET does not leave the choice to Windows
            ServicePointManager.SecurityProtocol |= SecurityProtocolType.Tls12;
        HttpWebRequest request = WebRequest.CreateHttp(address);
        request.Timeout = 1000 * seconds;
        request.AllowAutoRedirect = request.KeepAlive = false;
        request.ServerCertificateValidationCallback = delegate { return true; };  // only the status is read
        if (address.IsLoopback) request.Proxy = null;
        request.GetResponse().Close();
    }
}

// A process of the job. Its handle keeps the exit code available, and the ID from being reused.
public class AppProcess {
    const int QueryAndWait = 0x101000;
    readonly IntPtr handle;
    public readonly int Id, ParentId;
    public readonly long Created;
    public readonly string Name;
    public readonly bool IsSystemTool;
    public bool IsBystander, HadWindow, HadLastingWindow;
    public int ExitCode;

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

    public AppProcess(int id) {
        Id = id;
        handle = OpenProcess(QueryAndWait, false, id);
        long unused;
        GetProcessTimes(handle, out Created, out unused, out unused, out unused);
        int size = 1024;
        StringBuilder path = new StringBuilder(size);
        Name = QueryFullProcessImageNameW(handle, 0, path, ref size) ? Path.GetFileNameWithoutExtension(path.ToString()) : "";
        IsSystemTool = path.ToString().StartsWith(Environment.SystemDirectory, StringComparison.OrdinalIgnoreCase);
        IsBystander = AppJob.IsProbe(handle);
        IntPtr[] basics = new IntPtr[6];  // PROCESS_BASIC_INFORMATION
        NtQueryInformationProcess(handle, 0, basics, basics.Length * IntPtr.Size, IntPtr.Zero);
        ParentId = (int)basics[5].ToInt64();
    }

    // Return the new processes of the next quarter second, oldest first. A bad build may end within milliseconds.
    public static List<AppProcess> Collect(int[] known) {
        List<AppProcess> found = new List<AppProcess>();
        for (Stopwatch time = Stopwatch.StartNew(); time.ElapsedMilliseconds < 250; Thread.Sleep(10))
            foreach (int id in AppJob.GetProcessIds()) {
                if (Array.IndexOf(known, id) >= 0 || found.Exists(other => other.Id == id)) continue;
                AppProcess process = new AppProcess(id);
                bool hasTime = process.Created > 0 && process.Created < DateTime.UtcNow.AddDays(1).ToFileTimeUtc();
                if (process.Name != "" && hasTime) found.Add(process);
                else process.Close();  // it is still being created, or is gone
            }
        found.Sort((first, second) => first.Created.CompareTo(second.Created));
        return found;
    }

    public bool HasEnded() { return WaitForSingleObject(handle, 0) == 0 && GetExitCodeProcess(handle, out ExitCode); }
    public void Close() { CloseHandle(handle); }
}

// The C runtime and Python hold back what they print to a pipe, but not to a device. They learn
// which it is from a table in STARTUPINFO.lpReserved2, which Process.Start cannot pass.
public class AppStarter {
    const int UseStandardHandles = 0x100, UnicodeEnvironment = 0x400, NoConsoleWindow = 0x8000000, StandardInput = -10;
    const int IgnoreUnknown = 0x400, Executable = 2;
    const byte OpenDevice = 0x41;  // FOPEN | FDEV

    public struct StartupInfo {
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
    static extern bool CreateProcessW(string program, StringBuilder line, IntPtr processSecurity, IntPtr threadSecurity,
        bool inherit, int flags, byte[] environment, string folder, ref StartupInfo startup, [Out] IntPtr[] created);
    [DllImport("shlwapi.dll", CharSet = CharSet.Unicode)]
    static extern int AssocQueryStringW(int flags, int kind, string extension, string verb, StringBuilder text, ref int size);

    public static AppProcess Start(string line, string folder, string[] variables, IntPtr output, IntPtr error, bool unbuffered) {
        Array.Sort(variables, StringComparer.OrdinalIgnoreCase);
        byte[] environment = Encoding.Unicode.GetBytes(string.Join("\0", variables) + "\0\0");
        // The count 3, the flags of each file, and their handles. The entry for the input is empty.
        MemoryStream table = new MemoryStream();
        table.Write(new byte[] { 3, 0, 0, 0, 0, OpenDevice, OpenDevice }, 0, 7);
        foreach (long handle in new long[] { -1, output.ToInt64(), error.ToInt64() })
            table.Write(BitConverter.GetBytes(handle), 0, IntPtr.Size);
        GCHandle pinned = GCHandle.Alloc(table.ToArray(), GCHandleType.Pinned);
        StartupInfo startup = new StartupInfo {
            Size = Marshal.SizeOf(typeof(StartupInfo)), Flags = UseStandardHandles,
            Table = unbuffered ? pinned.AddrOfPinnedObject() : IntPtr.Zero, TableSize = (short)(unbuffered ? table.Length : 0),
            Input = GetStdHandle(StandardInput), Output = output, Error = error
        };
        IntPtr[] created = new IntPtr[4];  // PROCESS_INFORMATION, which begins with two handles
        bool hasStarted = CreateProcessW(null, new StringBuilder(line), IntPtr.Zero, IntPtr.Zero, true,
            UnicodeEnvironment | NoConsoleWindow, environment, folder, ref startup, created);
        pinned.Free();
        if (!hasStarted) throw new Win32Exception();
        AppProcess process = new AppProcess(GetProcessId(created[0]));
        CloseHandle(created[0]);
        CloseHandle(created[1]);
        return process;
    }

    // Return the program that a double click would start, or null.
    public static string FindOpener(string extension) {
        int size = 1024;
        StringBuilder path = new StringBuilder(size);
        return AssocQueryStringW(IgnoreUnknown, Executable, extension, null, path, ref size) == 0 ? path.ToString() : null;
    }
}

public class AppWindow {
    const int StyleIndex = -16, Caption = 0xC00000, MinimizeBox = 0x20000, Minimized = 0x20000000, ShowRestored = 9;
    const int StaticKind = 0x1F, Icon = 3, Bitmap = 14, ButtonKind = 0xF, DefaultButton = 1, ReadOnly = 0x800;
    const int LastStandardButton = 11, MessageBoxText = 0xFFFF, NullMessage = 0, GetText = 0xD, CloseMessage = 0x10, AbortIfHung = 2;
    const int Disabled = 0x8000000, NearestScreen = 2;
    public readonly IntPtr Handle;
    public readonly int ProcessId;
    public readonly long Area;
    public readonly bool IsGraphical, IsMinimized;
    readonly string className;
    readonly int style;

    delegate bool Visitor(IntPtr window, IntPtr unused);
    [DllImport("user32.dll")] static extern bool EnumChildWindows(IntPtr parent, Visitor visit, IntPtr unused);
    [DllImport("user32.dll")] static extern bool IsWindowVisible(IntPtr window);
    [DllImport("user32.dll")] static extern int GetWindowThreadProcessId(IntPtr window, out int process);
    [DllImport("user32.dll")] static extern bool GetWindowRect(IntPtr window, [Out] int[] edges);
    [DllImport("user32.dll")] static extern int GetWindowLongW(IntPtr window, int index);
    [DllImport("user32.dll")] static extern int GetDlgCtrlID(IntPtr window);
    [DllImport("user32.dll")] static extern IntPtr GetForegroundWindow();
    [DllImport("user32.dll")] static extern bool SetForegroundWindow(IntPtr window);
    [DllImport("user32.dll")] static extern bool ShowWindowAsync(IntPtr window, int command);
    [DllImport("user32.dll")] static extern bool PostMessageW(IntPtr window, int message, IntPtr first, IntPtr second);
    [DllImport("user32.dll")] static extern IntPtr MonitorFromWindow(IntPtr window, int fallback);
    [DllImport("user32.dll")] static extern bool GetMonitorInfoW(IntPtr screen, [In, Out] int[] info);
    [DllImport("user32.dll")] static extern int SendInput(int count, byte[] inputs, int size);
    [DllImport("user32.dll")] static extern bool EnumWindows(Visitor visit, IntPtr unused);
    [DllImport("user32.dll", CharSet = CharSet.Unicode)] static extern int GetClassNameW(IntPtr window, StringBuilder name, int size);
    [DllImport("user32.dll", CharSet = CharSet.Unicode)]
    static extern IntPtr SendMessageTimeoutW(IntPtr window, int message, IntPtr size, StringBuilder text, int flags, int ms, out IntPtr result);

    AppWindow(IntPtr handle) {
        Handle = handle;
        GetWindowThreadProcessId(handle, out ProcessId);
        int[] edges = new int[4];
        GetWindowRect(handle, edges);
        Area = (long)(edges[2] - edges[0]) * (edges[3] - edges[1]);
        StringBuilder name = new StringBuilder(256);
        GetClassNameW(handle, name, name.Capacity);
        className = name.ToString().ToLowerInvariant();
        style = GetWindowLongW(handle, StyleIndex);
        IsMinimized = (style & Minimized) != 0;
        IsGraphical = Area > 1 && !Is("consolewindowclass", "pseudoconsolewindow", "wineconsoleclass", "sysshadow");
    }

    static List<AppWindow> ListVisible(IntPtr parent) {
        List<AppWindow> found = new List<AppWindow>();
        Visitor collect = (handle, unused) => {
            if (IsWindowVisible(handle)) found.Add(new AppWindow(handle));
            return true;
        };
        if (parent == IntPtr.Zero) EnumWindows(collect, IntPtr.Zero);
        else EnumChildWindows(parent, collect, IntPtr.Zero);
        return found;
    }

    public static List<AppWindow> Of(int[] processIds) {
        return ListVisible(IntPtr.Zero).FindAll(window => window.IsGraphical && Array.IndexOf(processIds, window.ProcessId) >= 0);
    }

    bool Is(params string[] classes) { return Array.IndexOf(classes, className) >= 0; }
    public bool IsTaskDialog() { return ListVisible(Handle).Exists(control => control.Is("directuihwnd")); }
    bool IsDesktop() { return Is("", "#32769", "progman", "workerw", "shell_traywnd"); }
    IntPtr Screen() { return MonitorFromWindow(Handle, NearestScreen); }  // of a minimised window, the one that it was on

    bool CoversScreen() {
        int[] info = new int[10];  // MONITORINFO: its size in bytes, and then the edges of the screen
        info[0] = 4 * info.Length;
        return GetMonitorInfoW(Screen(), info) && Area >= (long)(info[3] - info[1]) * (info[4] - info[2]);
    }

    bool IsFullScreen() { return !IsDesktop() && (style & Caption) != Caption && CoversScreen(); }

    // Wait at most so long until the window has handled the request. One that waits for a dialog is disabled.
    public bool AskToClose(int milliseconds) {
        if ((style & Disabled) != 0) return false;
        if (milliseconds == 0) return PostMessageW(Handle, CloseMessage, IntPtr.Zero, IntPtr.Zero);
        IntPtr result;
        SendMessageTimeoutW(Handle, CloseMessage, IntPtr.Zero, null, 0, milliseconds, out result);
        return true;
    }

    // Only the window in front is asked, because Windows keeps unseen ones that fill the screen.
    public void RestoreUnlessCovering() {
        AppWindow front = new AppWindow(GetForegroundWindow());
        if (!front.IsFullScreen() || front.Screen() != Screen()) ShowWindowAsync(Handle, ShowRestored);
    }

    // Send a message that does nothing. The task ends when the window has answered, or is gone.
    public Task Ping() {
        return Task.Run(() => {
            IntPtr result;
            SendMessageTimeoutW(Handle, NullMessage, IntPtr.Zero, null, 0, int.MaxValue, out result);
        });
    }

    string ReadText() {
        IntPtr length;
        StringBuilder text = new StringBuilder(4096);
        SendMessageTimeoutW(Handle, GetText, (IntPtr)text.Capacity, text, AbortIfHung, 1000, out length);
        return text.ToString();
    }

    // A message box, a task dialog, or the dialog of PyInstaller, with only an icon, text and
    // standard buttons. The kind of icon says nothing, since many errors have none.
    public bool IsMessageBox() {
        if (!Is("#32770") || (style & MinimizeBox) != 0) return false;
        bool hasButton = false, isMessage = false;
        foreach (AppWindow control in ListVisible(Handle)) {
            int id = GetDlgCtrlID(control.Handle), kind = control.style & StaticKind;
            bool isText = control.Is("edit") && (control.style & ReadOnly) != 0;
            if (control.Is("button") && (control.style & ButtonKind) <= DefaultButton && id <= LastStandardButton) hasButton = true;
            else if (control.Is("static") && kind != Bitmap) isMessage |= kind == Icon || id == MessageBoxText;
            else if (control.Is("directuihwnd")) isMessage = true;
            else if (control.Area > 0 && !isText && !control.Is("ctrlnotifysink", "syslink", "scrollbar")) return false;
        }
        return hasButton && isMessage;
    }

    public string ReadMessage() {
        string message = ReadText() + ":";
        foreach (AppWindow control in ListVisible(Handle))
            if (control.Is("edit", "syslink") || control.Is("static") && (control.style & StaticKind) != Icon)
                message += " " + control.ReadText();
        return message;
    }

    // Return whether its program has the focus. It is not taken from another exhibit that fills
    // the screen, unless this window does too.
    public bool TakeFocus(bool onlyFromDesktop) {
        AppWindow front = new AppWindow(GetForegroundWindow());
        if (front.ProcessId == ProcessId) return true;
        if (!front.IsDesktop() && (onlyFromDesktop || front.IsFullScreen() && !CoversScreen())) return false;
        // Windows lets the source of the last input move the focus. This is an empty mouse event.
        byte[] input = new byte[IntPtr.Size == 8 ? 40 : 28];
        SendInput(1, input, input.Length);
        return SetForegroundWindow(Handle);
    }
}

public class AppConsole {
    [DllImport("kernel32.dll")] static extern bool FreeConsole();
    [DllImport("kernel32.dll")] static extern bool AttachConsole(int id);
    [DllImport("kernel32.dll")] static extern int GetConsoleProcessList([Out] int[] ids, int count);
    [DllImport("kernel32.dll")] static extern bool SetConsoleCtrlHandler(IntPtr handler, bool ignore);
    [DllImport("kernel32.dll")] static extern bool GenerateConsoleCtrlEvent(int signal, int group);

    // A program inherits whether it ignores Ctrl+C.
    public static void AllowInterrupts() { SetConsoleCtrlHandler(IntPtr.Zero, false); }

    // Press Ctrl+C once in each console of these processes. The caller loses its own console.
    public static void Interrupt(int[] ids) {
        List<int> reached = new List<int>();
        foreach (int id in ids) {
            FreeConsole();
            if (reached.Contains(id) || !AttachConsole(id)) continue;
            int[] attached = new int[1024];
            GetConsoleProcessList(attached, attached.Length);
            reached.AddRange(attached);
            SetConsoleCtrlHandler(IntPtr.Zero, true);
            GenerateConsoleCtrlEvent(0, 0);
            Thread.Sleep(100);
        }
    }
}

public class AppLog {
    const int MaxBytes = 2000000, LineEndMilliseconds = 1000;
    static readonly object writing = new object();
    static bool isInLine;

    static FileStream Open(string path) {
        return File.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
    }

    // The app must run even without a log, so output that cannot be written is dropped.
    static void Append(string path, byte[] data, int count) {
        try {
            lock (writing)
                using (FileStream log = Open(path)) {
                    if (log.Length >= MaxBytes)  // unlike a rename, a copy works while someone reads the log
                        using (FileStream older = Open(path + ".1")) {
                            older.SetLength(0);
                            log.CopyTo(older);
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

    public static void AppendLine(string path, string text) {
        lock (writing) {
            if (isInLine) Monitor.Wait(writing, LineEndMilliseconds);  // the rest of the app's line may be in the pipe
            byte[] line = Encoding.UTF8.GetBytes((isInLine ? "\r\n" : "") + text + "\r\n");
            Append(path, line, line.Length);
        }
    }

    public static Task Follow(string path, Stream output) {
        return Task.Factory.StartNew(() => {
            byte[] buffer = new byte[65536];
            using (output)
                for (int count; (count = output.Read(buffer, 0, buffer.Length)) > 0;) Append(path, buffer, count);
        }, TaskCreationOptions.LongRunning);
    }
}
}
'@
}

# --- The launcher, which runs as the account

function Write-Log([string]$Text) {
    $time = [DateTime]::Now.ToString('s').Replace('T', ' ')
    [Preflight.AppLog]::AppendLine($LogFile, "$time preflight: $(Format-Line $Text 4000)")
}

function Write-Status {
    try { Write-File 'log/status' "$($Status.request) $(ConvertTo-Json -InputObject $Status -Compress)" }
    catch { Write-Log "cannot write the status: $_" }
}

# Without an app, the phase is waiting. With one, it is running, loading (a slow start), faulty,
# unhealthy (a fault that has lasted), message-box or error-box.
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

# --- Starting the command

function Format-Argument([string]$Text) {
    if ($Text -match '^[\w./:\\-]+\z') { return $Text }
    '"' + ($Text -replace '(\\*)"', '$1$1\"' -replace '(\\+)\z', '$1$1') + '"'
}

function Test-Executable([string]$Path) {
    $stream = [IO.File]::Open($Path, 'Open', 'Read', 'ReadWrite, Delete')
    try { $stream.ReadByte() -eq 0x4D -and $stream.ReadByte() -eq 0x5A } finally { $stream.Dispose() }
}

function Format-Literal([string]$Text) {
    "'" + ($Text -replace '[''\u2018-\u201B]', '$0$0') + "'"
}

# Return code that runs a script as -File does, but prints UTF-8.
function Format-ScriptCall([string]$Path, [string[]]$Arguments) {
    $words = foreach ($argument in $Arguments) {
        if ($argument -match '^--?[a-z]\w*(:\$(true|false))?\z') { $argument }
        elseif ($argument -match '^(-[a-z]\w*:)(.+)\z') { $Matches[1] + (Format-Literal $Matches[2]) }
        else { Format-Literal $argument }
    }
    'try { [Console]::OutputEncoding = [Text.UTF8Encoding]::new($false) } catch { $Error.Clear() }; ' +
        ". $(Format-Literal $Path) $words; " +
        'if (-not $?) { Set-StrictMode -Off; if ($LASTEXITCODE) { exit $LASTEXITCODE } else { exit 1 } }'
}

# Return the program that runs a file, and all its arguments.
function Resolve-Command([string]$Path, [string[]]$Arguments) {
    $type = [IO.Path]::GetExtension($Path)
    if ($type -eq '.ps1') {
        $options = '-NoProfile', '-NonInteractive', '-ExecutionPolicy', 'Bypass', '-Command'
        return @((Get-Process -Id $PID).Path) + $options + (Format-ScriptCall $Path $Arguments)
    }
    if ($type -in '', '.exe', '.cmd', '.bat' -or (Test-Executable $Path)) { return @($Path) + $Arguments }
    $opener = [Preflight.AppStarter]::FindOpener($type)
    if ($type -eq '.jar') {
        $folder = if ($env:JAVA_HOME) { "$env:JAVA_HOME/bin" } else { $App }
        $java = Find-Program @{ folder = $folder; command = 'java' }
        if (-not $java -and $opener -match 'javaw?\.exe$') { $java = $opener }  # installed after the sign-in
        if (-not $java) { throw 'a .jar file needs Java, which is not in the PATH' }
        return @($java, '-jar', $Path) + $Arguments
    }
    if (-not $opener) { throw "no program opens $type files; install one, or make it the command and put the file into args" }
    @($opener, $Path) + $Arguments
}

# The words are a command and its arguments.
function New-StartInfo([string]$Folder, [string[]]$Words) {
    $file = Find-Program @{ folder = $Folder; command = $Words[0] }
    if (-not $file) { throw "$($Words[0]) was not found" }
    $program, $arguments = Resolve-Command $file @($Words | Select-Object -Skip 1)
    $line = @(foreach ($argument in $arguments) { Format-Argument $argument }) -join ' '
    $start = [Diagnostics.ProcessStartInfo]::new($program, $line)
    $start.WorkingDirectory = if ([IO.Directory]::Exists($Folder)) { [IO.Path]::GetFullPath($Folder) } else { $env:USERPROFILE }
    $start.UseShellExecute = $false
    $start.CreateNoWindow = $true  # hides only a console
    $start.EnvironmentVariables['PYTHONUNBUFFERED'] = '1'  # or a crash loses the last lines
    $start.EnvironmentVariables['PYTHONIOENCODING'] = 'utf-8'  # or printing to a pipe can fail
    $start.EnvironmentVariables['NO_COLOR'] = '1'  # a program may take the log for a terminal
    if ($variables = Read-Json 'environment.json') {
        foreach ($variable in $variables.PSObject.Properties) { $start.EnvironmentVariables[$variable.Name] = $variable.Value }
    }
    $start
}

function Start-Command([hashtable]$Run, [psobject]$Settings) {
    $start = New-StartInfo $Settings.folder @($Settings.command; foreach ($word in $Settings.args) { "$word" })
    if ($Run.needsFreshPage) { $start.EnvironmentVariables['PREFLIGHT_FRESH_PAGE'] = '1' }  # for browser.ps1
    $variables = foreach ($key in $start.EnvironmentVariables.get_Keys()) { "$key=$($start.EnvironmentVariables[$key])" }
    $line = "`"$($start.FileName)`" $($start.Arguments)".TrimEnd()
    # A shell gets plain pipes, since a table that it handed on could override the redirections in its script.
    $unbuffered = $start.FileName -like '*.exe' -and [IO.Path]::GetFileNameWithoutExtension($start.FileName) -notin $Shells
    $pipes = foreach ($stream in 1, 2) {
        [IO.Pipes.AnonymousPipeServerStream]::new([IO.Pipes.PipeDirection]::In, [IO.HandleInheritability]::Inheritable)
    }
    $output, $errors = foreach ($pipe in $pipes) { $pipe.ClientSafePipeHandle.DangerousGetHandle() }
    $Run.readers = foreach ($pipe in $pipes) { [Preflight.AppLog]::Follow($LogFile, $pipe) }
    try { $Run.command = [Preflight.AppStarter]::Start($line, $start.WorkingDirectory, [string[]]$variables, $output, $errors, $unbuffered) }
    finally { foreach ($pipe in $pipes) { $pipe.DisposeLocalCopyOfClientHandle() } }
    $Run.processes[$Run.command.Id] = $Run.command
}

# --- Closing the app

function Get-JobProcess {
    [Preflight.AppJob]::GetProcessIds() | Where-Object { $_ -ne $PID } | ForEach-Object { Get-Process -Id $_ -ErrorAction Ignore }
}

function Find-AppProcess([string]$Except) {
    foreach ($look in 1, 2) {  # one look can miss a process that is just handing over to its child
        if ($found = Get-JobProcess | Where-Object { $_.Name -notmatch $Bystanders -and $_.Name -ne $Except }) { return $found }
    }
}

function Wait-Closed([int]$Seconds, [scriptblock]$Remaining) {
    $waited = [Diagnostics.Stopwatch]::StartNew()
    while ((& $Remaining) -and $waited.Elapsed.TotalSeconds -lt $Seconds) { Start-Sleep -Milliseconds 100 }
}

# Return the IDs of the processes that were asked, through each of their windows in turn.
# So stop_timeout begins with the last window, after which an app usually saves.
# A console is left to Ctrl+C, since closing it gives its programs no time to save.
function Close-Window([object[]]$Processes) {
    $windows = [Preflight.AppWindow]::Of([int[]]@($Processes | ForEach-Object { $_.Id }))
    $last, $milliseconds = ($windows | Select-Object -Last 1), (1000 * [Math]::Min((Get-StopTimeout), $CloseSeconds))
    foreach ($window in $windows) {
        if ($window.AskToClose($(if ($window -eq $last) { 0 } else { $milliseconds }))) { $window.ProcessId }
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

# Ask the windows to close, then press Ctrl+C, and kill what is left. Return whether that was a program.
function Stop-AppProcess {
    [Preflight.AppJob]::KillProbes()
    $timeout = Get-StopTimeout
    if ($asked = Close-Window @(Get-JobProcess)) {
        Wait-Closed ([Math]::Min($timeout, $CloseSeconds)) { Find-AppProcess }
        Wait-Closed ($timeout - $CloseSeconds) { Find-AppProcess | Where-Object { $_.Id -in $asked } }
    }
    # After Ctrl+C, a batch file waits for an answer, so it does not count.
    if ($others = Find-AppProcess 'cmd' | Where-Object { $_.Id -notin $asked }) {
        Send-Interrupt @(Find-AppProcess | ForEach-Object { $_.Id })
        $null = Close-Window @(Find-AppProcess | Where-Object { $_.Id -notin $asked })  # a playlist has moved on
        Wait-Closed ([Math]::Max($timeout, $CloseSeconds)) { Find-AppProcess 'cmd' }
    }
    $names = Find-AppProcess 'cmd' | ForEach-Object { $_.Name } | Sort-Object -Unique
    if ($names) { Write-Log "$($names -join ', ') did not close within $timeout s, and was killed" }
    while ($left = Get-JobProcess) {
        foreach ($process in $left) {
            try { $process.Kill() } catch { continue }
        }
        Start-Sleep -Milliseconds 100
    }
    [bool]$names
}

# --- Probes, and servers to wait for

# The target is a port, HOST:PORT, a URL, or a list that holds a command.
function New-Check([object]$Target, [int]$Interval, [string]$Folder) {
    if ("$Target") { @{ target = $Target; interval = $Interval; folder = $Folder; due = 0; failure = 'no answer' } }
}

# Collect the result of the last try, or begin the next when it is due. This never waits.
function Update-Check([hashtable]$Check) {
    $now = Get-Clock
    if ($Check.attempt -and ($Check.attempt.IsCompleted -or $now -gt $Check.deadline)) {
        $Check.failure = if ($Check.attempt.IsCompleted) { $Check.attempt.Result } else { 'no answer' }
        $Check.hasPassed = $Check.hasPassed -or -not $Check.failure
        $Check.attempt = $null
    }
    elseif (-not $Check.attempt -and $now -ge $Check.due) {
        $Check.due, $Check.deadline = ($now + $Check.interval), ($now + $TrySeconds)
        $address = "$($Check.target)" -replace '^(?=\d+$)', 'localhost:' -replace '^(?!https?://)', 'tcp://'
        try {
            if ($Check.target -is [array]) { $Check.attempt = [Preflight.AppProbe]::Run((New-StartInfo $Check.folder $Check.target), $TrySeconds) }
            elseif ($Check.page) { $Check.attempt = [Preflight.AppProbe]::AskPage($address, $Check.page, $TrySeconds) }
            else { $Check.attempt = [Preflight.AppProbe]::Ask($address, $TrySeconds) }
        }
        catch { $Check.failure = $_.Exception.GetBaseException().Message }
    }
}

# Wait until a server answers, the deadline has passed or the app is not to start. Return whether it answers.
function Wait-Server([hashtable]$Check, [long]$Deadline) {
    $shown = $Check.target -replace '//[^/]*@', '//'  # without a password
    $quietUntil = (Get-Clock) + $TrySeconds
    while ($Check -and -not $Check.hasPassed) {
        if ((Get-Clock) -gt $Deadline -or (Test-NewRequest) -or (Get-Obstacle)) { return $false }
        if ($Check.due -and (-not $Check.attempt -or (Get-Clock) -gt $quietUntil)) {
            if (-not $Status.detail) { Write-Log "waiting for $shown" }
            Set-Phase 'waiting' "waits for $shown ($($Check.failure))"
        }
        Start-Sleep -Milliseconds 100
        Update-Check $Check
        Update-Token (Get-NewToken $Status.token)
    }
    $true
}

# Return the check of a browser's page, if it has a server. The log gets only HOST:PORT, since a URL may hold a secret.
function New-PageCheck([string]$Url, [int]$Interval) {
    $page = $null
    $Url = $Url -replace '^(?=localhost|127\.)', 'http://'
    if ($Url -match '^https?://' -and [Uri]::TryCreate($Url, [UriKind]::Absolute, [ref]$page)) {
        (New-Check "$($page.Host):$($page.Port)" $Interval) + @{ page = $page }
    }
}

# --- Watching one run of the app
#
# $Run has its command, its living processes by ID, and a record of each open window by handle.

function Format-ExitCode([int]$Code) {
    $hex = $Code.ToString('X8')
    if ($ExitHints[$hex]) { "exit code 0x${hex}: $($ExitHints[$hex])" }
    elseif ($Code -lt -65536) { "exit code 0x$hex" }
    else { "exit code $Code" }
}

function Test-Script([object]$Process) {
    $Process.Name -in $Shells
}

# Rule 3: return the topmost running program above this process, or else the process itself.
function Find-Responsible([hashtable]$Run, [object]$Process) {
    if (-not (Test-Script $Run.command) -and -not $Run.hasCommandEnded) { return $Run.command }
    $responsible = $Process
    while (($parent = $Run.processes[$Process.ParentId]) -and $parent.Created -lt $Process.Created) {  # IDs are reused
        if (-not (Test-Script $parent)) { $responsible = $parent }
        $Process = $parent
    }
    $responsible
}

# A script may kill a program on purpose, such as its splash screen. taskkill leaves the code 1, and Stop-Process -1.
function Test-KilledByScript([hashtable]$Run, [object]$Process) {
    if ($Process.ExitCode -eq 1) { return $Run.taskkillSeen -ge (Get-Clock) - 2 }
    $Process.ExitCode -eq -1 -and $Process.ParentId -eq $Run.command.Id -and $Run.command.Name -in 'powershell', 'pwsh'
}

# Rule 1: what has started too early to be the command's successor is a bystander, with all that it starts.
function Update-Helper([hashtable]$Run) {
    if (-not $Run.handoverFrom) { $Run.handoverFrom, $Run.helpers = [DateTime]::UtcNow.AddSeconds(-$HandoverSeconds).ToFileTimeUtc(), @{} }
    foreach ($process in $Run.processes.Values | Sort-Object -Property Created) {
        $parent = $Run.processes[$process.ParentId]
        if ($process.Created -lt $Run.handoverFrom -or ($parent -and $Run.helpers[$parent])) {
            $Run.helpers[$process] = $process.IsBystander = $true
        }
    }
}

# Wait a moment, and note which processes have come and gone. Rule 1: return the exit code if the app has ended.
function Update-Process([hashtable]$Run) {
    $ended = @($Run.processes.Values | Where-Object { $_.HasEnded() } | Sort-Object -Property Created -Descending)
    foreach ($process in [Preflight.AppProcess]::Collect([int[]](@($Run.processes.Keys) + $PID))) {
        $Run.processes[$process.Id] = $process
        $process.IsBystander = $process.IsBystander -or $process.Name -match $Bystanders
        if (-not $process.IsBystander -and $process.ParentId -eq $Run.command.Id -and (Test-Script $Run.command)) {
            $Run.lastStep = $process
        }
    }
    if ($Run.processes.Values | Where-Object { $_.Name -eq 'taskkill' }) { $Run.taskkillSeen = Get-Clock }
    foreach ($process in $ended) {
        $Run.processes.Remove($process.Id)
        $process.Close()
        if ($process.IsBystander -or (Find-Responsible $Run $process) -ne $process) { continue }
        $isCommand = $process -eq $Run.command
        $hasFailed = $process.ExitCode -and -not $process.IsSystemTool
        if ($isCommand -or $process.HadWindow -or $hasFailed) { Write-Log "$($process.Name) ended with $(Format-ExitCode $process.ExitCode)" }
        if ($process.ExitCode -and ($isCommand -or ($process.HadWindow -and -not (Test-KilledByScript $Run $process)))) {
            return $process.ExitCode
        }
        # A script need not pass on the exit code of its last program. Those of tools like robocopy mean little.
        if ($process -eq $Run.lastStep -and -not $process.IsSystemTool -and -not $Run.hasCommandEnded) { $Run.endedStep = $process }
        $Run.hasCommandEnded = $Run.hasCommandEnded -or $isCommand
        if ($isCommand) { $Run.lastCode = Get-StepCode $Run }
        elseif (-not $Run.needsWindow) { $Run.lastCode = $process.ExitCode }  # such as a server behind a stub
    }
    if ($Run.hasCommandEnded -and $Run.hadOwnWindow) { Update-Helper $Run }
    $Run.programs = @($Run.processes.Values | Where-Object { -not $_.IsBystander })
    if (-not $Run.programs) { $Run.lastCode }
}

# Return the exit code of a script's last program, or 0 if the script has moved on since.
function Get-StepCode([hashtable]$Run) {
    if ($Run.endedStep -and $Run.endedStep -eq $Run.lastStep) { $Run.endedStep.ExitCode } else { 0 }
}

# Return the text of a message box. A task dialog, such as Electron's, draws it itself.
function Read-MessageBox([object]$Window) {
    $Window.ReadMessage()
    if (-not $Window.IsTaskDialog()) { return }
    try {
        Add-Type -AssemblyName 'UIAutomationClient', 'UIAutomationTypes'
        $dialog = ('Windows.Automation.AutomationElement' -as [type])::FromHandle($Window.Handle)
        foreach ($part in $dialog.FindAll('Descendants', ('Windows.Automation.Condition' -as [type])::TrueCondition)) {
            if ($part.Current.ControlType.ProgrammaticName -eq 'ControlType.Text') { $part.Current.Name }
        }
    }
    catch { Write-Log "cannot read the error box: $_" }
}

function Update-Window([hashtable]$Run) {
    $now = Get-Clock
    $visible = [Preflight.AppWindow]::Of([int[]]@($Run.programs.Id))
    foreach ($window in $visible) {
        $owner = $Run.processes[$window.ProcessId]
        if (-not $owner.HadWindow) { Write-Log "$($owner.Name) has a window" }
        $owner.HadWindow = $true
        $Run.windowProgram = $owner.Name
        $Run.hadOwnWindow = $Run.hadOwnWindow -or ($owner -eq $Run.command -and -not (Test-Script $owner))
        if (-not $Run.windows[$window.Handle]) {
            $Run.windows[$window.Handle] = @{ owner = $owner; opened = $now; ping = $window.Ping(); asked = $now; area = 0 }
        }
        $record = $Run.windows[$window.Handle]
        $record.window = $window
        if (-not $window.IsMinimized) { $record.area = $window.Area }
        if (-not $window.IsMessageBox()) { $record.box = $null }
        elseif (-not $record.box) {
            $text = (Read-MessageBox $window) -join ' '
            Write-Log "it shows a message box: $text"
            $record.box = @{ text = (Format-Line $text 303).Trim(': '.ToCharArray()); deadline = $now + $AnswerSeconds }
        }
    }
    foreach ($record in @($Run.windows.Values)) {
        if ($record.ping.IsCompleted) {
            if (-not $record.firstAnswer) { $record.firstAnswer = $now }
            $record.ping, $record.asked = $record.window.Ping(), $now
        }
        $record.isHung = $now - $record.asked -gt 2
        # Windows hides a hung window behind a "ghost" of another process, so that one is still open.
        if ($record.window -notin $visible -and -not $record.isHung) { $Run.windows.Remove($record.window.Handle) }
        else {
            $isLasting = $now - $record.opened -ge $SplashSeconds
            $record.owner.HadLastingWindow = $record.owner.HadLastingWindow -or $isLasting
            (Find-Responsible $Run $record.owner).HadWindow = $true
            $Run.hasLeftWindow = $Run.hasCommandEnded  # otherwise the command's exit with 0 is the app's
            $Run.needsWindow = $true
            $Run.isPastSplash = $Run.isPastSplash -or $isLasting
        }
    }
}

# Publish the programs that a script runs beside a window. The deploy warns if one of them is a server.
function Update-Background([hashtable]$Run) {
    if (-not $Run.windows.Count -or -not (Test-Script $Run.command)) { return }
    $others = $Run.programs | Where-Object { -not ($_.HadWindow -or $_.IsSystemTool -or $Run.processes[$_.ParentId].HadWindow) }
    $ids = ($others | ForEach-Object { $_.Id } | Sort-Object) -join ' '
    if ($ids -ne $Status.background) {
        $Status.background = $ids
        Write-Status
    }
}

# Bring back the windows that were minimised. A menu may step aside for the program that it has started.
function Restore-Window([hashtable]$Run) {
    $parents = @($Run.windows.Values | Where-Object { -not $_.window.IsMinimized } | ForEach-Object { $_.owner.ParentId })
    foreach ($record in $Run.windows.Values | Where-Object { $_.window.IsMinimized -and $_.area -and -not $_.isHung }) {
        $record.focusUntil = $null
        if ($record.owner.Id -notin $parents) { $record.window.RestoreUnlessCovering() }
    }
}

# Bring the largest window to the front while it is new. Once that has worked, it only takes the
# focus back from the desktop, so that two apps do not fight for it.
function Update-Focus([hashtable]$Run) {
    $main = $Run.windows.Values | Sort-Object -Property { $_.area }, { $_.opened } | Select-Object -Last 1
    if (-not $main.area -or $main.isHung -or $main.window.IsMinimized) { return }
    if (-not $main.focusUntil) { $main.focusUntil, $main.hadFocus = ((Get-Clock) + $FocusSeconds), $false }
    if ((Get-Clock) -lt $main.focusUntil -and $main.window.TakeFocus($main.hadFocus)) { $main.hadFocus = $true }
}

# Rule 2: return the app's faults by kind. A fault has the seconds until the restart, and the "end" that it then counts as.
# During a slow start, one that "waits" causes no restart, and one that "isLoading" is not unhealthy either.
function Find-Fault([hashtable]$Run) {
    $faults, $windows = @{}, @($Run.windows.Values)
    $isScriptDone = $Run.hasCommandEnded -or $Run.command.Name -eq 'cmd'  # a batch file that runs nothing is at a "pause"
    $stepCode = Get-StepCode $Run
    $needNoWindow = $Run.programs | Where-Object { $_.HadWindow -and -not $_.HadLastingWindow -and -not (Test-Script $_) }  # rule 3
    if (-not $windows -and $isScriptDone -and ($stepCode -or -not ($Run.programs | Where-Object { $_.Name -ne 'cmd' }))) {
        $faults.script = @{ text = 'has only its script or helpers left'; seconds = $WindowSeconds; end = @{ code = $stepCode } }
    }
    elseif (-not $windows -and $Run.closesWhenIdle -and $Run.isPastSplash) {
        # Edge may leave a process in the background. A crash has already been noticed by its exit code.
        $faults.window = @{ text = 'has ended its session'; seconds = $IdleEndSeconds; end = @{ code = 0 } }
    }
    elseif (-not $windows -and $Run.needsWindow -and -not $needNoWindow) {
        $end = if ($Run.hasCommandEnded -and -not $Run.hasLeftWindow) { @{ code = 0 } } else { @{ cause = 'its window closed' } }
        $faults.window = @{ text = 'has no window'; seconds = $WindowSeconds; end = $end }
        $faults.window.advice = "$($Run.windowProgram) had a window. If it is the exhibit, make it the command for a quicker restart. " +
            'If it is only a tool, start it without a window'
        $faults.window.waits = $faults.window.isLoading = -not $Run.isPastSplash
    }
    # A window that has never answered, beside one that does, may just show a picture.
    $hasAnswer = [bool]($windows | Where-Object { -not $_.isHung })
    $hung = @($windows | Where-Object { $_.isHung -and ($_.firstAnswer -or -not $hasAnswer) })
    if ($hung) {
        $faults.hang = @{ text = 'has a window that does not answer'; seconds = $HangSeconds; end = @{ cause = 'its window hung' } }
        $faults.hang.waits = $true
        $faults.hang.isLoading = -not ($hung | Where-Object { $_.firstAnswer -and $_.asked - $_.firstAnswer -ge $SplashSeconds })
    }
    if ($reason = $Run.probe.failure) {
        $faults.probe = @{ text = "fails its probe ($reason)"; seconds = $ProbeFailSeconds; end = @{ cause = 'its probe failed' } }
        $faults.probe.waits = $faults.probe.isLoading = -not $Run.probe.hasPassed
    }
    $faults
}

# Time the faults, and publish the phase. Return a fault for which the app is to be restarted.
function Update-Fault([hashtable]$Run, [bool]$IsPaused) {
    $now = Get-Clock
    $isYoung = $now - $Status.started -lt $SlowStartSeconds
    $earlier, $Run.faults = $Run.faults, (Find-Fault $Run)
    $phases = @{}
    foreach ($kind in $Run.faults.Keys) {
        $fault = $Run.faults[$kind]
        $fault.since = if ($earlier[$kind]) { $earlier[$kind].since } else { $now }
        $fault.wasPaused = $IsPaused -or $earlier[$kind].wasPaused
        if (-not $IsPaused -and $now - $fault.since -ge $fault.seconds -and -not ($isYoung -and $fault.waits)) { return $fault }
        $hasLasted = $now - [Math]::Max($fault.since, $Status.changed) -ge $FaultSeconds  # a change may have cured it
        $phase = if ($isYoung -and $fault.isLoading) { 'loading' } elseif ($hasLasted) { 'unhealthy' } else { 'faulty' }
        $phases[$phase] = $fault.text
    }
    # A message box is an error if nobody answers it, or if its program has no other kind of window.
    $working = @($Run.windows.Values | Where-Object { -not $_.box } | ForEach-Object { $_.owner })
    foreach ($record in $Run.windows.Values | Where-Object { $_.box }) {
        $phase = if ($now -ge $record.box.deadline -or $record.owner -notin $working) { 'error-box' } else { 'message-box' }
        $phases[$phase] = $record.box.text
    }
    $worst = @('error-box', 'unhealthy', 'loading', 'faulty', 'message-box' | Where-Object { $phases.ContainsKey($_) }) + 'running'
    Set-Phase $worst[0] $phases[$worst[0]]
}

# Return how the app has ended: with an exit code, or with the cause of a crash. Return nothing if it is just to be closed.
function Watch-App([hashtable]$Run) {
    while (-not (Test-NewRequest)) {
        # Read the token before the look at the app, and act on it afterwards. In any other order, a crash
        # from just before a repair could be noticed after the others were forgiven, and so would count.
        $token = Get-NewToken $Status.token
        $code = Update-Process $Run
        if ($null -ne $code) { return @{ code = $code } }
        Update-Window $Run
        Update-Background $Run
        if ($Run.probe) { Update-Check $Run.probe }
        $isPaused = Test-File 'log/paused'
        if ($fault = Update-Fault $Run $isPaused) {
            Write-Log "it $($fault.text): closing it"
            if ($fault.wasPaused) { return }  # the operator has closed it
            if ($fault.advice) { Write-Log $fault.advice }
            # An exhibit that was already gone at the last change has ended before it.
            $isGone = $fault -in $Run.faults.window, $Run.faults.script
            return $fault.end + @{ isForgiven = $isGone -and $fault.since -le $Status.changed }
        }
        Update-Token $token
        if ($isPaused) { continue }
        Restore-Window $Run
        Update-Focus $Run
        if ($Run.missingServer) { Update-Check $Run.missingServer }
        if ($Run.missingServer.hasPassed) {
            Write-Log "$($Run.missingServer.target) answers now: starting the browser again"
            return
        }
    }
}

# Start the app once its servers answer, and return what Watch-App does.
function Invoke-App([hashtable]$Run, [bool]$IsFreshPageDue) {
    $settings = Read-Json 'settings.json'
    if (-not (Wait-Server (New-Check $settings.wait_for 1) ([long]::MaxValue))) { return }
    $server = New-PageCheck $settings.page 1
    if (-not (Wait-Server $server ((Get-Clock) + $ServerSeconds))) {
        if ((Test-NewRequest) -or (Get-Obstacle)) { return }
        Write-Log "$($server.target) does not answer: starting the browser without it"  # it may have a proxy or a copy of the page
        $Run.missingServer = New-PageCheck $settings.page $ProbeSeconds
    }
    # While the server is away, the browser's cache may hold the only copy of the page.
    $Run.needsFreshPage = $IsFreshPageDue -and $server.hasPassed
    $Run.closesWhenIdle = $settings.closes_when_idle
    $Run.probe = New-Check $settings.probe $ProbeSeconds $settings.folder
    $Status.started = Get-Clock
    $null = Get-FirstStart
    Write-Log "starting $($settings.command)$(if ($Status.delay) { ' again' })"
    Start-Command $Run $settings
    Watch-App $Run
}

# --- Counting crashes, and restarting

# Return when the app first started since the last deploy, requested restart or change of the machine, which may be now.
function Get-FirstStart {
    $occasion = $Status.request + $Status.token
    if ((Read-File 'log/first-start') -match '^(\S*) (\d+)$' -and $Matches[1] -eq $occasion) { return [long]$Matches[2] }
    $now = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds()
    try { Write-File 'log/first-start' "$occasion $now" }
    catch { Write-Log "cannot note the first start: $_" }
    $now
}

# Rule 4: after a change of the machine, forget the crashes and the delay that they have caused.
function Update-Token([string]$NewToken) {
    if ($NewToken) {
        $Status.token, $Status.changed, $Status.cause = $NewToken, (Get-Clock), $null
        if ($Status.phase -eq 'unhealthy') { $Status.phase = 'faulty' }  # the change may have cured it
        $Status.forgiven += $Status.crashes
        $Status.crashes = $Status.unhealthyUntil = $Status.endings = $Status.delay = $Status.due = 0
        $null = Get-FirstStart
        Write-Status
    }
}

# Return whether the sign-in has started this launcher, with no deploy or restart since.
function Test-SignIn {
    $session = (Get-Process -Id $PID).SessionId
    $desktop = Get-Process -Name 'sihost', 'explorer' -ErrorAction Ignore | Where-Object { $_.SessionId -eq $session }
    $signIn = $desktop | ForEach-Object { $_.StartTime } | Where-Object { $_ } | Sort-Object | Select-Object -First 1
    $signIn -and $signIn -gt [DateTime]::Now.AddSeconds(-$PatienceSeconds) -and $signIn -gt [IO.File]::GetLastWriteTime("$App/request")
}

# Count the end of a run, and choose the delay before the next.
function Add-End([hashtable]$End) {
    $now = Get-Clock
    $uptime = $now - $Status.started
    $cause = if ($End.code) { Format-ExitCode $End.code } else { $End.cause }
    $isBrief = $End -and -not $cause -and $uptime -lt $HealthySeconds
    $Status.endings, $Status.endedAfter = $(if ($isBrief) { $Status.endings + 1 } else { 0 }), $uptime
    if ($cause -and $End.isForgiven) { $Status.forgiven++ }
    elseif ($cause) {
        $isFirstHour = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds() - (Get-FirstStart) -lt $HourSeconds
        $isRepeated = $Status.crashes -and $now - $Status.crashed -lt $HourSeconds
        if (($isFirstHour -or $isRepeated) -and $now -ge $Status.excusedUntil) { $Status.unhealthyUntil = $now + $HourSeconds }
        $Status.crashes, $Status.crashed, $Status.cause = ($Status.crashes + 1), $now, $cause
    }
    $doubled = [Math]::Min([Math]::Max(1, 2 * $Status.delay), $MaxDelaySeconds)
    $Status.delay = if ($isBrief -or ($cause -and $uptime -lt $StableSeconds)) { $doubled } else { 1 }
}

# Keep the app running until the next request, which begins the count of crashes anew. $Killed tells whether it had
# to be killed for this request, and the result does for the next. After a request, unlike a sign-in, a browser
# is due to drop its cache once.
function Invoke-Request([bool]$Killed, [long]$ExcusedUntil, [bool]$IsFreshPageDue) {
    $Status = @{
        format = 2; request = Read-File 'request'; token = "$(Get-NewToken)"; killed = $Killed; excusedUntil = $ExcusedUntil
        started = Get-Clock; changed = 0; crashes = 0; forgiven = 0; unhealthyUntil = 0; endings = 0; delay = 0; due = 0
    }
    Set-Phase 'waiting'
    while ((Test-File 'settings.json') -and -not (Test-NewRequest)) {
        Update-Token (Get-NewToken $Status.token)
        if ((Get-Obstacle) -or (Get-Clock) -lt $Status.due) {
            Start-Sleep -Milliseconds 250
            continue
        }
        $run = @{ processes = @{}; windows = @{}; faults = @{}; readers = @() }
        try { $end = Invoke-App $run $IsFreshPageDue }
        catch {
            $failure = $_.Exception.GetBaseException()
            $hint = $StartHints[[int]$failure.NativeErrorCode]
            $end = @{ cause = "cannot start: $(if ($hint) { $hint } else { $failure.Message })" }
            Write-Log $end.cause
        }
        if ($run.needsFreshPage) { $IsFreshPageDue = $false }
        $isAsked = (Get-Obstacle) -or (Test-NewRequest)
        if (-not $isAsked) { Add-End $end }
        Set-Phase 'waiting'
        Write-Status
        $Killed = Stop-AppProcess
        $run.processes.Values | ForEach-Object { $_.Close() }
        Wait-Closed 1 { $run.readers | Where-Object { -not $_.IsCompleted } }
        Write-Log $(if ($isAsked) { 'closed on request' } else { "next start in $($Status.delay) s" })
        if (Test-NewRequest) { return $Killed }
        if (-not $isAsked) { $Status.due = (Get-Clock) + $Status.delay }
    }
}

function Invoke-Launcher {
    if ($ExecutionContext.SessionState.LanguageMode -ne 'FullLanguage') {
        throw 'an AppLocker or WDAC policy restricts PowerShell for the account'
    }
    for ($attempt = 1; -not ($lock = Open-Lock); $attempt++) {  # Test-Launcher holds the lock for a moment
        if ($attempt -eq 10) { return }
        Start-Sleep -Milliseconds 130
    }
    'status', 'paused', 'failure' | ForEach-Object { [IO.File]::Delete("$App/log/$_") }
    Import-NativeCode
    [Preflight.AppJob]::Enter()
    [Preflight.AppConsole]::AllowInterrupts()
    $killed = Invoke-Request -ExcusedUntil $(if (Test-SignIn) { (Get-Clock) + $SignInSeconds } else { 0 })
    while (Test-File 'settings.json') { $killed = Invoke-Request -Killed ([bool]$killed) -IsFreshPageDue $true }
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
    if ($lock) { $lock.Dispose() }
    -not $lock
}

function Wait-Until([scriptblock]$Condition, [string]$Failure) {
    $deadline = (Get-Clock) + $PatienceSeconds + 2 * (Get-StopTimeout)  # for the windows, and then for Ctrl+C
    while (-not (& $Condition)) {
        if ((Get-Clock) -gt $deadline) { throw "${Failure}: restart the machine" }
        # A hold must not expire while an app is closing.
        $OwnHolds.Keys | Where-Object { [IO.File]::Exists($_) } | ForEach-Object { [IO.File]::SetLastWriteTimeUtc($_, [DateTime]::UtcNow) }
        Start-Sleep -Milliseconds 100
    }
}

function Test-SignedIn {
    $account = (Read-Json 'settings.json').account -replace '^.*\\|@.*$'
    $inDesktop = Get-Process -IncludeUserName -ErrorAction Ignore | Where-Object { $_.SessionId -ne 0 }
    $account -and $account -in @($inDesktop | ForEach-Object { $_.UserName -replace '^.*\\' })
}

function Test-LauncherMissing {
    -not (Test-Launcher) -and (Test-SignedIn)
}

# Return why there is no launcher, although the account is signed in.
function Get-LauncherProblem {
    if ($failure = (Read-File 'log/failure').Trim()) { return "its launcher failed: $failure" }
    $task = "the scheduled task \Preflight\$Name"
    if (Get-Command -Name 'Get-ScheduledTaskInfo' -ErrorAction Ignore) {
        $info = Get-ScheduledTaskInfo -TaskPath '\Preflight\' -TaskName $Name -ErrorAction SilentlyContinue
        if ($info.LastTaskResult) { $task += ' (last result 0x{0:X})' -f $info.LastTaskResult }  # conhost always leaves 0
    }
    "its account is signed in, but $task has started no launcher: check that the task is enabled, " +
        'and that no antivirus software or policy blocks conhost.exe or powershell.exe'
}

function Start-Task {
    $ErrorActionPreference = 'Continue'
    $output = & schtasks.exe '/Run' '/TN' "\Preflight\$Name" 2>&1
    if ($LASTEXITCODE) { throw "cannot start the launcher of ${Name}: $output" }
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

# Release 0.5.0 writes four words as its status, and 0.6.0 JSON without a format.
function Test-OldLauncher {
    (Read-File 'log/status') -match '^\S* (\w+ \d+ \d+|\{(?!.*"format":).*\})$'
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
    if (Test-OldLauncher) { [IO.File]::Delete("$App/log/status") }
    $isRunning
}

# Write the file that keeps the app closed, and wait until the launcher has closed it.
function Close-App([string]$Reason) {
    if (-not (Test-File '../changed')) { Write-File '../changed' '' }
    $request = [Guid]::NewGuid().ToString()
    if ($Reason -eq 'held') { $OwnHolds["$App/held"] = $true }
    if ((Read-File $Reason) -ne 'declared') { Write-File $Reason $request }
    Write-File 'request' $request
    Wait-Until { (Read-File 'log/status').StartsWith($request) -or -not (Test-Launcher) } "$Name does not end"
    if ((Test-Launcher) -and (Read-Status).killed) {
        $text = "$Name did not close within $(Get-StopTimeout) s, and was killed"
        if ($Name -ne 'browser') { $text += ': if it needs longer to save, raise stop_timeout' }
        [Console]::Error.WriteLine("preflight-warning: app_killed: $text")
    }
}

function Get-NewSettingsFile {
    'environment.json', 'settings.json' | Where-Object { (Test-File "next/$_") -and -not (Read-File "next/$_").Equals((Read-File $_)) }
}

function Test-Program {
    $settings = Read-Json 'next/settings.json'
    -not $settings -or (Find-Program $settings)
}

function Open-App([bool]$WithNewSettings) {
    Close-App 'held'  # an earlier hold may have expired
    $needsLauncher = (Test-OldLauncher) -and (Stop-OldLauncher)
    if ($WithNewSettings) {
        foreach ($file in Get-NewSettingsFile) { Write-File $file (Read-File "next/$file") }
    }
    [IO.File]::Delete("$App/held")
    if ($needsLauncher) { Start-Launcher }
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
    if (Test-Program) { return }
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
    if (-not $settings) { return '' }
    $origin = ''
    if ([IO.Directory]::Exists($settings.folder)) {
        $origin = [IO.Path]::GetFullPath($settings.folder)
        $program = Find-Program $settings
        if ($program -and $program.StartsWith($origin)) { $origin = (Get-FileHash -LiteralPath $program).Hash }
    }
    $variables = Read-File "$SettingsFolder/environment.json"
    @($settings.account, $settings.command, $variables, $origin) + $settings.args -join "`n"
}

# If this app is new and runs the same as another, as after a rename, return the other's name.
function Find-Twin {
    if ((Test-File 'settings.json') -or -not ($ours = Get-Fingerprint 'next')) { return }
    foreach ($other in Get-AppName) {
        # A build's line ends with its digest. A new app has none before its first swap has ended.
        $digests = @('build', "../$other/build" | ForEach-Object { (Read-File $_).Trim() -replace '^.* ' } | Where-Object { $_ } | Sort-Object -Unique)
        if ($ours.Equals((Get-Fingerprint "../$other")) -and $digests.Count -lt 2) { return $other }
    }
}

# A pause ends with its launcher.
function Test-Paused {
    (Test-File 'log/paused') -and (Test-Launcher)
}

# During a pause, an app that we closed would not come back.
function Assert-NotPaused {
    if (Test-Paused) { throw "$Name is paused: run 'preflight-app resume' first" }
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
    if (Test-LauncherMissing) { Start-Launcher }
    Get-Description
}

# next\ may hold the settings for a build that has not arrived, so keep the current ones.
function Restart-App {
    if ((Read-File 'stopped') -eq 'declared') { return "$Name is stopped, as the playbook says" }
    if (Test-File 'stopped') { throw (Get-Description) }
    if (-not (Test-File 'settings.json')) { throw "$Name has not been started" }
    Assert-NotPaused
    Open-App $false
    if (Test-LauncherMissing) { Start-Launcher }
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
    while ($text -match '/[^/]+/\.\.(?=/|$)') { $text = $text.Replace($Matches[0], '') }
    $text.TrimEnd('/')
}

# Return the other apps whose folder, command, arguments or page lie in this app's folder.
function Find-Dependent {
    $own = Read-NewestSettings
    if (-not $own.folder) { return }
    $inFolder = [regex]::Escape((Format-Path $own.folder)) + '([/";]|$)'
    Invoke-ForApp @(@(Get-AppName) -ne $Name) {
        $settings = Read-Json 'settings.json'
        foreach ($word in @('', $settings.command, [Uri]::UnescapeDataString("$($settings.page)")) + $settings.args) {
            if ((Format-Path "$($settings.folder)/$word") -match $inFolder) { return $Name }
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
        if ($HasSucceeded -or (Test-File 'held')) { Open-App ($HasSucceeded -and (Test-Program) -and -not (Find-Twin)) }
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
        if ($text -match '^\S* (\{.*\})$') { return ConvertFrom-Json -InputObject $Matches[1] }
        if ($text -match '^\S* (\w+) (\d+) (\d+)$') {  # release 0.5.0 counts only short runs in a row
            $isStable = $Matches[1] -eq 'running' -and (Get-Clock) - $Matches[2] -ge $StableSeconds
            $phase = if ($isStable -or $Matches[3] -eq '0') { $Matches[1] } else { 'waiting' }
            return @{ phase = $phase; started = [long]$Matches[2] }
        }
        Start-Sleep -Milliseconds 50
    }
}

# Return the state of an app that may run, and what keeps "health" from passing. That text is stored, so it has no age.
function Get-Verdict([object]$Status, [long]$Uptime) {
    $hasCrashed = (Get-Clock) -lt [long]$Status.unhealthyUntil
    $isYoung = $Status.phase -in $null, 'waiting' -or $Uptime -lt $HealthySeconds
    if ($Status.phase -eq 'error-box') { 'unhealthy', "shows an error box: `"$($Status.detail)`"" }
    elseif ($Status.phase -eq 'unhealthy') { 'unhealthy', $Status.detail }
    elseif ($hasCrashed -and $Status.phase -eq 'waiting' -and $Status.cause -like 'cannot start*') { 'unhealthy', $Status.cause }
    elseif ($hasCrashed -and $Status.crashes -eq 1) { 'unhealthy', "has crashed in its first hour ($($Status.cause))" }
    elseif ($hasCrashed) { 'unhealthy', "has crashed $($Status.crashes) times ($($Status.cause))" }
    elseif ($isYoung -and $Status.endings -ge 3) {
        'unhealthy', "keeps ending: it exited with 0 after $($Status.endedAfter) s, $($Status.endings) times in a row"
    }
    elseif ($Status.phase -eq 'windowless') { 'starting', 'has no window' }  # release 0.6.0
    elseif ($Status.phase -in 'waiting', 'loading' -and $Status.detail) { 'starting', $Status.detail }
    elseif ($Status.phase -in $null, 'waiting') { 'starting', 'waits for its start' }
    elseif ($isYoung) { 'starting', "has been up for less than $HealthySeconds s" }
    elseif ($Status.phase -eq 'message-box') { 'healthy', 'keeps showing message boxes' }
    else { 'healthy', $Status.detail }
}

# Return the app's row of "status".
function Get-Report {
    $hasLauncher = Test-Launcher
    $status = if ($hasLauncher) { Read-Status } else { $null }
    if ($status.format -and (Get-NewToken $status.token)) {  # the launcher has not noticed the change yet
        $phase = $status.phase -replace 'unhealthy', 'faulty'
        $status = @{ phase = $phase; detail = $status.detail; started = $status.started; forgiven = $status.forgiven + $status.crashes }
    }
    $uptime = if ($status.phase -notin $null, 'waiting') { (Get-Clock) - $status.started } else { $null }
    $isDeclared = (Read-File 'stopped') -eq 'declared'
    $state, $reason = $(
        if ($isDeclared) { 'stopped', 'as the playbook says' }
        elseif (Test-File 'stopped') { 'stopped', "by hand: start it with 'preflight-app start $Name'" }
        elseif (-not $hasLauncher) { 'not-running', (Get-WhyNotRunning) }
        elseif (Test-File 'log/paused') { 'paused', "until the next sign-in, or until 'preflight-app resume'" }
        elseif (Test-Held) { 'updating', 'closed while its files are swapped' }
        else { Get-Verdict $status $uptime }
    )
    $build = (Read-File 'build').Trim()
    [ordered]@{
        name = $Name
        state = $state
        reason = if ($reason) { Format-Line $reason 400 } else { $null }
        is_declared = $isDeclared
        build = if ($build) { $build } else { $null }
        uptime_s = $uptime
        crashes = [int]$status.crashes
        forgiven_crashes = [int]$status.forgiven
        last_crash_s_ago = if ($status.crashes) { (Get-Clock) - $status.crashed } else { $null }
        last_crash_cause = $status.cause
    }
}

# Fail with the last three distinct lines since the app started afresh, or as many of them as fit.
function Exit-Unhealthy([string]$Problem) {
    $log = (Read-File "log/$Name.log.1") + (Read-File "log/$Name.log")
    $log = $log.Substring([Math]::Max(0, $log.Length - 50000))
    $lines = ($log -split ' preflight: (?:closed on request|starting .*(?<! again))\r\n')[-1] -split '[\r\n]+' -notmatch '^[\d-]{10} [\d:]{8} preflight: '
    $last = @()
    for ($index = $lines.Count - 1; $index -ge 0 -and $last.Count -lt 3; $index--) {
        $line = Format-Line $lines[$index] 250
        if (-not $line -or $line -in $last) { continue }
        if (((@($line) + $last) -join ' | ').Length -gt 250) { break }
        $last = @($line) + $last
    }
    $reason = "$Name $(Format-Line $Problem 400)"
    if ($last) { throw "$reason; last output: $($last -join ' | ')" }
    throw "${reason}: see $(Join-Path $App "log/$Name.log")"
}

function Get-WhyNotRunning {
    try { $isSignedIn = Test-SignedIn } catch { $isSignedIn = $false }  # only an administrator may ask
    if ($isSignedIn -or (Test-File 'log/failure')) { Get-LauncherProblem }
    else { "sign its account in, or run 'preflight-app start $Name'" }
}

function Test-Health {
    if ((Read-File 'stopped') -eq 'declared') { return "$Name is stopped, as the playbook says" }
    $deadline = (Get-Clock) + $PatienceSeconds
    while (-not ($obstacle = Get-Obstacle)) {
        $report, $isLate = (Get-Report), ((Get-Clock) -ge $deadline)
        if ($report.state -eq 'healthy' -and -not $report.reason) { return "$Name has been running for $($report.uptime_s) s" }
        if ($report.state -eq 'not-running' -and ($isLate -or (Get-Clock) -ge $BootSeconds)) { throw "$Name is not running: $($report.reason)" }
        if ($isLate -and $report.reason -match '^(waits for its start$|has been up)') { Exit-Unhealthy 'does not stay up' }
        if ($report.state -eq 'unhealthy' -or $isLate) { Exit-Unhealthy $report.reason }
        Start-Sleep -Seconds 1
    }
    throw "$Name is $obstacle"
}

function Test-MachineHealth {
    $names = @(Invoke-ForApp @(Get-AppName) {
        if (((Test-File 'settings.json') -or (Test-File 'next/settings.json')) -and (Read-File 'stopped') -ne 'declared') { $Name }
    })
    if (-not $names) { throw 'this machine has no app that should run: apply a playbook that starts one' }
    Invoke-ForApp $names { Test-Health }
}

function Format-StatusTable([object[]]$Reports) {
    $rows = @(, @('APP', 'STATE', 'UPTIME', 'CRASHES', 'BUILD', 'REASON'))
    foreach ($report in $Reports) {
        $uptime = if ($null -ne $report.uptime_s) { Format-Duration $report.uptime_s } else { '-' }
        $last = if ($report.crashes) { ", last $(Format-Duration $report.last_crash_s_ago) ago" } else { '' }
        $build = if ($report.build) { $report.build } else { '-' }
        $forgiven = if ($report.forgiven_crashes) { ", and $($report.forgiven_crashes) before a change" } else { '' }
        $reason = if ($report.reason) { $report.reason } else { '-' }
        $rows += , @($report.name, $report.state, $uptime, "$($report.crashes)$last$forgiven", $build, $reason)
    }
    $format = ''
    foreach ($column in 0..4) {
        $width = ($rows | ForEach-Object { $_[$column].Length } | Measure-Object -Maximum).Maximum
        $format += "{$column,-$width}  "
    }
    foreach ($row in $rows) { "$format{5}" -f [object[]]$row }
}

# The settings of another account's app cannot be seen.
function Format-Status([bool]$AsJson) {
    $reports = @(Invoke-ForApp @(Get-AppName) {
        if ((Test-File 'settings.json') -or (Test-File 'next/settings.json')) { Get-Report }
    })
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
    if ($Name) { throw "'preflight-app $Verb' acts on all apps: leave out the name" }
    # The settings of another account's app cannot be seen.
    $folders = [IO.Directory]::GetDirectories($PSScriptRoot) | Where-Object { [IO.File]::Exists("$_/settings.json") }
    if (-not $folders) { throw 'this account has no apps: run this as the account that has, or as an administrator' }
    foreach ($folder in $folders) {
        if ($Paused) { [IO.File]::WriteAllText("$folder/log/paused", '') }
        else { [IO.File]::Delete("$folder/log/paused") }
    }
}

$usage = 'usage: preflight-app start|stop|restart NAME, preflight-app health [NAME], preflight-app status [--json], or preflight-app pause|resume'
try {
    if ($Verb -eq 'status' -and $Name -in '', '--json', '-json') {
        Format-Status ([bool]$Name) | ForEach-Object { [Console]::Out.WriteLine($_) }  # never wrapped
        exit 0
    }
    if ($Verb -eq 'status' -or (-not $Name -and $Verb -notin 'health', 'pause', 'resume')) { throw $usage }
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
        'health' { if ($Name) { Test-Health } else { Test-MachineHealth } }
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
