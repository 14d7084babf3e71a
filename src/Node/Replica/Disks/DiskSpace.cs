using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Detects when a store has stopped because the disk is full, and when space is available again.</summary>
internal sealed class DiskSpace(IFileSystem files, string directory)
{
    /// <summary>The probe file, which is written and immediately deleted.</summary>
    private const string FileName = "space-check";

    private const int ChunkBytes = 1024 * 1024;

    /// <summary>
    /// ENOSPC and EDQUOT on Unix, ERROR_DISK_FULL and ERROR_HANDLE_DISK_FULL on Windows. .NET reports them in the low 16 bits of HResult.
    /// </summary>
    private static readonly int[] FullErrors = [28, 122, 112, 39];

    /// <summary>True if the exception or an inner exception indicates a full disk.</summary>
    public static bool IsFull(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
        {
            if (failure is IOException && FullErrors.Contains(failure.HResult & 0xFFFF)) return true;
        }

        return false;
    }

    /// <summary>The free and total bytes of the disk that holds a directory; null if the operating system does not report them.</summary>
    public static (long Free, long Size)? Of(string directory)
    {
        BlockingIo.Default.AssertAllowed(directory);
        try
        {
            var drive = new DriveInfo(directory);
            return (drive.AvailableFreeSpace, drive.TotalSize);
        }
        catch (Exception e) when (e is IOException or ArgumentException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>True if this many bytes can be written and synced.</summary>
    public bool HasCapacityFor(long bytes)
    {
        var path = Path.Combine(directory, FileName);
        try
        {
            files.Delete(path);
            using (var file = files.Create(path))
            {
                var chunk = new byte[ChunkBytes];
                // Use random bytes, because a compressing file system can store any number of zeros.
                Random.Shared.NextBytes(chunk);
                for (var written = 0L; written < bytes; written += chunk.Length) file.Append(chunk);
                file.Sync();
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            Delete(path);
        }
    }

    private void Delete(string path)
    {
        try
        {
            files.Delete(path);
        }
        catch (IOException)
        {
            // The next check deletes it.
        }
    }
}
