using AkkaKv.Storage;

namespace AkkaKv.Cli;

internal static class FileLocks
{
    /// <summary>True if a file could not be opened because it is locked. 11 and 35 are <c>EWOULDBLOCK</c> on Linux and macOS.</summary>
    public static bool IsHeld(IOException error) => error.HResult is 11 or 35 or SharingRetry.SharingViolation;
}
