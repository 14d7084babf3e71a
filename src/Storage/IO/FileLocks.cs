namespace AkkaKv.Storage;

/// <summary>Checks the exclusive locks of files that are opened with <see cref="FileShare.None"/>.</summary>
internal static class FileLocks
{
    /// <summary>True if a file could not be opened because it is locked. 11 and 35 are <c>EWOULDBLOCK</c> on Linux and macOS.</summary>
    public static bool IsHeld(IOException error) => error.HResult is 11 or 35 or SharingRetry.SharingViolation;

    /// <summary>Tests the lock by taking it again, because the runtime opens a file without an error if it cannot lock it.</summary>
    /// <param name="file">The open file, which is disposed if the test fails.</param>
    /// <param name="path">Its path.</param>
    /// <exception cref="IOException">The lock does not exclude other processes.</exception>
    public static void Verify(IDisposable file, string path)
    {
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.None).Dispose();
        }
        catch (IOException error) when (IsHeld(error))
        {
            return;
        }
        catch
        {
            file.Dispose();
            throw;
        }

        file.Dispose();
        throw new IOException(
            $"File locks do not work on {path}, so two processes could use its directory at once. "
            + "Use a file system that supports flock, and do not set DOTNET_SYSTEM_IO_DISABLEFILELOCKING");
    }
}
