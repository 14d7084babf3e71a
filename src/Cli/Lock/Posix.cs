using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

/// <summary>The process functions of the C library that .NET does not expose.</summary>
internal static partial class Posix
{
    public const int SigHup = 1, SigInt = 2, SigQuit = 3, SigKill = 9, SigPipe = 13, SigAlrm = 14, SigTerm = 15, SigTtin = 21, SigTtou = 22;
    public const int NoSuchFile = 2, Interrupted = 4, NotExecutableFormat = 8;
    public const int SetChildSubreaper = 36;
    public const nint DefaultAction = 0, Ignore = 1;

    /// <summary>Enough for the opaque <c>posix_spawn_file_actions_t</c> of glibc, musl and macOS.</summary>
    public const int FileActionsBytes = 256;

    public static int SigChld => OperatingSystem.IsLinux() ? 17 : 20;

    public static int SigTstp => OperatingSystem.IsLinux() ? 20 : 18;

    public static int SigUsr1 => OperatingSystem.IsLinux() ? 10 : 30;

    public static int SigUsr2 => OperatingSystem.IsLinux() ? 12 : 31;

    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Kill(int processId, int signal);

    [LibraryImport("libc", EntryPoint = "signal")]
    public static partial nint SetSignalAction(int signal, nint action);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    public static partial int WaitForChild(int processId, out int status, int options);

    [LibraryImport("libc", EntryPoint = "setsid")]
    public static partial int CreateSession();

    [LibraryImport("libc", EntryPoint = "prctl")]
    public static partial int ControlProcess(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc", EntryPoint = "posix_spawnp", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Spawn(
        out int processId, string file, ReadOnlySpan<byte> actions, nint attributes, [In] string?[] arguments, [In] string?[] environment);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    public static partial int InitFileActions(Span<byte> actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_addclose")]
    public static partial int AddCloseAction(Span<byte> actions, int descriptor);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    public static partial int DestroyFileActions(Span<byte> actions);
}
