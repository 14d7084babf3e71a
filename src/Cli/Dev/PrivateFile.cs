using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Creates files that only their owner may read. It adds the access control lists of Windows to <see cref="OwnerOnly"/>.</summary>
internal static class PrivateFile
{
    public static FileStream Open(string path, FileMode mode)
    {
        var file = Create(path, new FileStreamOptions { Mode = mode, Access = FileAccess.Write, Share = FileShare.ReadWrite });
        // The file may have existed before, with other permissions. A device or a pipe is shared with other programs.
        if (!OperatingSystem.IsWindows() && file.SafeFileHandle.Type == FileHandleType.RegularFile)
            File.SetUnixFileMode(file.SafeFileHandle, OwnerOnly.FilePermissions);
        return file;
    }

    public static void WriteLines(string path, IEnumerable<string> lines)
    {
        using var file = new StreamWriter(Open(path, FileMode.Create));
        foreach (var line in lines)
            file.WriteLine(line);
    }

    /// <summary>Creates a new file for writing, in place of any file or link that a killed process has left at the path.</summary>
    public static FileStream Recreate(string path)
    {
        File.Delete(path);
        return Create(path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 64 * 1024 });
    }

    /// <summary>Opens a file for writing. An existing file keeps its permissions.</summary>
    public static FileStream Create(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
            return OwnerOnly.Open(path, options);

        var security = ForOwner(new FileSecurity(), InheritanceFlags.None);
        var rights = FileSystemRights.Write | FileSystemRights.ReadAttributes | FileSystemRights.Synchronize;
        var mode = options.Mode == FileMode.Append ? FileMode.OpenOrCreate : options.Mode;
        var file = new FileInfo(path).Create(mode, rights, options.Share, Math.Max(1, options.BufferSize), options.Options, security);
        if (options.Mode == FileMode.Append)
            file.Seek(0, SeekOrigin.End);
        return file;
    }

    /// <summary>Creates a directory that only its owner can access. An existing directory keeps its permissions.</summary>
    public static void CreateFolder(string path)
    {
        if (OperatingSystem.IsWindows())
            ForOwner(new DirectorySecurity(), InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit).CreateDirectory(path);
        else
            OwnerOnly.CreateDirectory(path);
    }

    [SupportedOSPlatform("windows")]
    private static T ForOwner<T>(T security, InheritanceFlags inheritance)
        where T : FileSystemSecurity
    {
        using var identity = WindowsIdentity.GetCurrent();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        security.AddAccessRule(new FileSystemAccessRule(
            identity.User!, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        return security;
    }
}
