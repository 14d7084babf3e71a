using System.Runtime.InteropServices;

namespace AkkaKv.Benchmarks;

/// <summary>Sends Linux signals.</summary>
internal static partial class Signals
{
    public const int Terminate = 15;
    public const int Continue = 18;
    public const int Stop = 19;

    /// <summary>Returns 0 on success.</summary>
    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Send(int processId, int signal);
}
