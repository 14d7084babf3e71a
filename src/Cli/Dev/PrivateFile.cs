using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace AkkaKv.Cli;

/// <summary>Creates files that only their owner may read, for secrets, logs and backups.</summary>
internal static class PrivateFile
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static FileStream Open(string path, FileMode mode)
    {
        var file = Create(path, new FileStreamOptions { Mode = mode, Access = FileAccess.Write, Share = FileShare.ReadWrite });
        // The file may have existed before, with other permissions.
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file.SafeFileHandle, OwnerOnly);
        return file;
    }

    /// <summary>Opens a file for writing. An existing file keeps its permissions.</summary>
    public static FileStream Create(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly;
            return new FileStream(path, options);
        }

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
            Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute);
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
