# Return the Win32 functions that PowerShell 5.1 has no command for. They are compiled on first use
# in a session, as C# 5.
function Get-NativeApi {
    if (-not ('Preflight.Win32' -as [type])) {
        if ($PreflightMayBeStopped) {
            throw [OperationCanceledException]::new('a stop would leave the files of the compiler')
        }
        Add-Type -TypeDefinition @'
using System;
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;

namespace Preflight
{
    public class Win32
    {
        const int NetworkLogon = 3;
        const uint GetPrivateInformation = 0x4, CreateSecret = 0x20, NameNotFound = 0xC0000034;
        const uint ConnectAndCreate = 0x3, ChangeConfig = 0x2, Delete = 0x10000, NoChange = 0xFFFFFFFF;
        const uint OwnProcess = 0x10, AutoStart = 2, ErrorNormal = 1;
        const int MarkedForDelete = 1072;

        // LSA_UNICODE_STRING, whose lengths are in bytes.
        [StructLayout(LayoutKind.Sequential)]
        public class LsaString
        {
            public ushort Length;
            public ushort MaximumLength;
            [MarshalAs(UnmanagedType.LPWStr)] public string Buffer;

            public LsaString(string text)
            {
                Buffer = text;
                Length = checked((ushort)(text.Length * 2));
                MaximumLength = checked((ushort)(Length + 2));
            }
        }

        [DllImport("kernel32.dll")] static extern bool CloseHandle(IntPtr handle);
        [DllImport("advapi32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern bool LogonUserW(string name, string domain, string password, int type, int provider, out IntPtr token);
        [DllImport("userenv.dll", CharSet = CharSet.Unicode)]
        static extern int CreateProfile(string sid, string name, StringBuilder path, int capacity);
        [DllImport("advapi32.dll")] static extern int RegFlushKey(SafeHandle key);

        [DllImport("advapi32.dll")] static extern uint LsaOpenPolicy(IntPtr system, IntPtr[] attributes, uint access, out IntPtr policy);
        [DllImport("advapi32.dll")] static extern uint LsaRetrievePrivateData(IntPtr policy, LsaString name, out IntPtr data);
        [DllImport("advapi32.dll")] static extern uint LsaStorePrivateData(IntPtr policy, LsaString name, LsaString data);
        [DllImport("advapi32.dll")] static extern uint LsaFreeMemory(IntPtr data);
        [DllImport("advapi32.dll")] static extern uint LsaClose(IntPtr policy);
        [DllImport("advapi32.dll")] static extern int LsaNtStatusToWinError(uint status);

        [DllImport("advapi32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern IntPtr OpenSCManagerW(string machine, string database, uint access);
        [DllImport("advapi32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern IntPtr OpenServiceW(IntPtr manager, string name, uint access);
        [DllImport("advapi32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern IntPtr CreateServiceW(
            IntPtr manager, string name, string title, uint access, uint type, uint start, uint errorControl,
            string command, string group, IntPtr tag, string dependencies, string account, string password);
        [DllImport("advapi32.dll", CharSet = CharSet.Unicode, SetLastError = true)]
        static extern bool ChangeServiceConfigW(
            IntPtr service, uint type, uint start, uint errorControl,
            string command, string group, IntPtr tag, string dependencies, string account, string password, string title);
        [DllImport("advapi32.dll", SetLastError = true)] static extern bool DeleteService(IntPtr service);
        [DllImport("advapi32.dll")] static extern bool CloseServiceHandle(IntPtr handle);

        // Return 0 if a local account can log on with this password, or else the error code.
        public int TestLogon(string name, string password)
        {
            IntPtr token;
            if (!LogonUserW(name, ".", password, NetworkLogon, 0, out token)) return Marshal.GetLastWin32Error();
            CloseHandle(token);
            return 0;
        }

        public void NewProfile(string sid, string name)
        {
            var path = new StringBuilder(260);
            Marshal.ThrowExceptionForHR(CreateProfile(sid, name, path, path.Capacity));
        }

        // RegistryKey.Flush does nothing unless a value was set through the same object, and ignores errors.
        public void FlushKey(SafeHandle key)
        {
            int error = RegFlushKey(key);
            if (error != 0) throw new Win32Exception(error);
        }

        // Return an LSA secret, or an empty string if there is none.
        public string GetSecret(string name)
        {
            IntPtr data, policy = OpenPolicy(GetPrivateInformation);
            uint status = LsaRetrievePrivateData(policy, new LsaString(name), out data);
            LsaClose(policy);
            if (status == NameNotFound) return "";
            CheckStatus(status);
            if (data == IntPtr.Zero) return "";
            int length = (ushort)Marshal.ReadInt16(data) / 2;
            string text = length == 0 ? "" : Marshal.PtrToStringUni(Marshal.ReadIntPtr(data, IntPtr.Size), length);
            LsaFreeMemory(data);
            return text;
        }

        // Store an LSA secret. An empty string deletes it.
        public void SetSecret(string name, string text)
        {
            IntPtr policy = OpenPolicy(CreateSecret | GetPrivateInformation);
            uint status = LsaStorePrivateData(policy, new LsaString(name), text == "" ? null : new LsaString(text));
            LsaClose(policy);
            CheckStatus(status);
        }

        public void NewService(string name, string command, string title, string account)
        {
            CloseServiceHandle(OpenThroughManager(manager => CreateServiceW(
                manager, name, OrNull(title) ?? name, ChangeConfig, OwnProcess, AutoStart, ErrorNormal,
                command, null, IntPtr.Zero, null, OrNull(account), null)));
        }

        // An empty string leaves that setting unchanged.
        public void ConfigureService(string name, string command, string title, string account)
        {
            UseService(name, ChangeConfig, service => ChangeServiceConfigW(
                service, NoChange, NoChange, NoChange,
                OrNull(command), null, IntPtr.Zero, null, OrNull(account), account == "" ? null : "", OrNull(title)));
        }

        public void RemoveService(string name)
        {
            UseService(name, Delete, service => DeleteService(service) || Marshal.GetLastWin32Error() == MarkedForDelete);
        }

        static IntPtr OpenPolicy(uint access)
        {
            IntPtr policy;
            // The array is a zeroed LSA_OBJECT_ATTRIBUTES.
            CheckStatus(LsaOpenPolicy(IntPtr.Zero, new IntPtr[6], access, out policy));
            return policy;
        }

        static IntPtr OpenThroughManager(Func<IntPtr, IntPtr> open)
        {
            IntPtr manager = CheckHandle(OpenSCManagerW(null, null, ConnectAndCreate));
            try { return CheckHandle(open(manager)); }
            finally { CloseServiceHandle(manager); }
        }

        static void UseService(string name, uint access, Func<IntPtr, bool> action)
        {
            IntPtr service = OpenThroughManager(manager => OpenServiceW(manager, name, access));
            try { if (!action(service)) throw new Win32Exception(); }
            finally { CloseServiceHandle(service); }
        }

        static IntPtr CheckHandle(IntPtr handle)
        {
            if (handle == IntPtr.Zero) throw new Win32Exception();
            return handle;
        }

        static void CheckStatus(uint status)
        {
            if (status != 0) throw new Win32Exception(LsaNtStatusToWinError(status));
        }

        // PowerShell passes $null as an empty string.
        static string OrNull(string text)
        {
            return text == "" ? null : text;
        }
    }
}
'@
    }
    New-Object -TypeName Preflight.Win32
}
