using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>Allocates unmanaged memory that stops counting toward the resident set as soon as it is freed.</summary>
/// <remarks>
/// glibc keeps freed memory in the arena of the thread that allocated it. Because any thread may fill a cache, each arena could grow to the
/// size of the whole cache. Discarding the pages before freeing them prevents that, without needing a mapping for each allocation.
/// </remarks>
internal static unsafe partial class NativeBytes
{
    private const int DontNeed = 4;

    public static byte* Allocate(long bytes) => (byte*)NativeMemory.Alloc((nuint)bytes);

    public static byte* AllocateZeroed(long bytes) => (byte*)NativeMemory.AllocZeroed((nuint)bytes);

    public static void Free(byte* memory, long bytes)
    {
        // Only whole pages: the first and last may be shared with other allocations.
        long page = Environment.SystemPageSize;
        var start = ((long)memory + page - 1) & -page;
        var end = ((long)memory + bytes) & -page;
        if (end > start && OperatingSystem.IsLinux())
            _ = Advise((byte*)start, (nuint)(end - start), DontNeed);
        NativeMemory.Free(memory);
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(byte* start, nuint length, int advice);
}
