using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>The calls that make file names durable on Windows, which the runtime does not offer.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsFiles
{
    private const uint ReplaceExisting = 0x1;
    private const uint WriteThrough = 0x8;
    private const uint GenericWrite = 0x40000000;

    /// <summary>Required to open a directory.</summary>
    private const uint BackupSemantics = 0x02000000;

    /// <summary>Invalid function, access denied, invalid handle, not supported, and invalid parameter.</summary>
    private static readonly int[] CannotFlush = [1, 5, 6, 50, 87];

    /// <summary>Replaces the target, and returns once the new name is on the disk.</summary>
    public static void Rename(string source, string target)
    {
        if (!MoveFile(Extended(source), Extended(target), ReplaceExisting | WriteThrough))
            throw LastError($"rename of {source}");
    }

    /// <summary>Does nothing where a directory cannot be flushed, as on network shares and without the right to change it.</summary>
    public static void FlushDirectory(string path) => SharingRetry.Default.Open($"flush {path}", () => OpenAndFlush(path));

    private static void OpenAndFlush(string path)
    {
        using var directory = Open(
            Extended(path), GenericWrite, FileShare.ReadWrite | FileShare.Delete, security: 0, FileMode.Open, BackupSemantics, template: 0);
        if ((directory.IsInvalid || !Flush(directory)) && !CannotFlush.Contains(Marshal.GetLastPInvokeError()))
            throw LastError($"flush of {path}");
    }

    /// <summary>The form of a path that may exceed 260 characters.</summary>
    public static string Extended(string path) => Path.GetFullPath(path) switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] device => device,
        ['\\', '\\', .. var share] => @"\\?\UNC\" + share,
        var local => @"\\?\" + local,
    };

    private static IOException LastError(string call)
    {
        var code = Marshal.GetHRForLastWin32Error();
        return new IOException($"{call} failed: {Marshal.GetLastPInvokeErrorMessage()}", code);
    }

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string source, string target, uint flags);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle Open(
        string path, uint access, FileShare share, nint security, FileMode mode, uint flags, nint template);

    [LibraryImport("kernel32", EntryPoint = "FlushFileBuffers", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool Flush(SafeFileHandle file);
}
