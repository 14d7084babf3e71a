using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Sends a growing file to the disk in small pieces, on Linux. It makes nothing durable. Not thread-safe.</summary>
/// <remarks>Otherwise, the final sync would queue the whole file at once, and every sync of a commit log would wait behind it.</remarks>
internal sealed partial class Writeback(SafeFileHandle file, string path)
{
    private const long PieceBytes = 512 << 10;

    /// <summary>Enough to keep a network disk busy.</summary>
    private const long InFlightBytes = 4 * PieceBytes;

    private const uint WaitBefore = 1;
    private const uint Write = 2;
    private const int NotPermitted = 1;
    private const int NotImplemented = 38;

    private bool _isSupported = OperatingSystem.IsLinux();
    private long _startedBytes;
    private int _error;

    /// <summary>Starts writing the complete pieces, and waits if the disk is behind.</summary>
    public void Advance(long length)
    {
        while (_isSupported && length - _startedBytes >= PieceBytes)
        {
            if (_startedBytes >= InFlightBytes)
                SyncPiece(_startedBytes - InFlightBytes, WaitBefore);
            SyncPiece(_startedBytes, Write);
            _startedBytes += PieceBytes;
        }
    }

    /// <summary>Records that the file has reached the disk up to this length.</summary>
    public void Skip(long length) => _startedBytes = length;

    /// <summary>Call before a sync. The kernel reports a failed write only once, so the sync itself could succeed.</summary>
    public void ThrowIfFailed()
    {
        if (_error != 0)
            throw new IOException($"sync_file_range of {path} failed: {Marshal.GetPInvokeErrorMessage(_error)}", _error);
    }

    private void SyncPiece(long offset, uint flags)
    {
        if (SyncFileRange(file, offset, PieceBytes, flags) == 0)
            return;

        var error = Marshal.GetLastPInvokeError();
        if (error is NotPermitted or NotImplemented || DiskSync.IsUnsupported(error))
            _isSupported = false;
        else
            _error = error;
        ThrowIfFailed();
    }

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    private static partial int SyncFileRange(SafeFileHandle file, long offset, long bytes, uint flags);
}
