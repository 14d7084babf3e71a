using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Puts files into the OS page cache, or removes them from it. Otherwise a measurement depends on what the OS happens to have kept, which
/// favors the engine that has rewritten its files most recently.
/// </summary>
internal static partial class PageCache
{
    private const int DontNeed = 4;

    public static void Fill(IEnumerable<string> paths)
    {
        var buffer = new byte[1 << 20];
        ForEach(paths, file =>
        {
            for (var offset = 0L; offset < RandomAccess.GetLength(file); offset += buffer.Length)
                RandomAccess.Read(file, buffer, offset);
        });
    }

    public static void Evict(IEnumerable<string> paths) => ForEach(paths, file =>
    {
        if (Advise(file, 0, 0, DontNeed) is not 0 and var error)
            throw new IOException($"Cannot evict a table from the page cache: {Marshal.GetPInvokeErrorMessage(error)}.");
    });

    private static void ForEach(IEnumerable<string> paths, Action<SafeFileHandle> use)
    {
        foreach (var path in paths)
        {
            try
            {
                using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                use(file);
            }
            catch (FileNotFoundException)
            {
                // A compaction has deleted this table.
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);
}
