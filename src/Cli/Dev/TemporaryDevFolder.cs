using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>The directory of a temporary cluster. Disposing deletes it, unless an error refers the user to a file in it.</summary>
/// <remarks>A killed process leaves its directory, so each start deletes those whose owner file is unlocked and names no process.</remarks>
internal sealed class TemporaryDevFolder : IDisposable
{
    public const string Advice = "Set TMPDIR to a writable directory with free space.";

    /// <summary>Holds the owner's process ID, and is locked while the owner runs. A directory without it is never deleted.</summary>
    public const string OwnerFile = "temporary.pid";

    private readonly FileStream _owner;
    private bool _isKept;

    /// <param name="prefix">The start of the directory's name.</param>
    /// <exception cref="CliException">The directory cannot be created.</exception>
    public TemporaryDevFolder(string prefix = "akkakv-dev-")
    {
        try
        {
            DeleteAbandoned(Path.GetTempPath(), prefix);
            Folder = Directory.CreateTempSubdirectory(prefix).FullName;
            _owner = new FileStream(Path.Combine(Folder, OwnerFile), FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0);
            _owner.Write(Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture)));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed, $"Cannot create a directory in {Path.GetTempPath()}: {exception.Message}", Advice, "DataFolder");
        }
    }

    public string Folder { get; }

    public static void DeleteAbandoned(string parent, string prefix)
    {
        foreach (var folder in new DirectoryInfo(parent).GetDirectories(prefix + "*", new EnumerationOptions { IgnoreInaccessible = true }))
        {
            try
            {
                if (folder.LinkTarget is null && IsAbandoned(new FileInfo(Path.Combine(folder.FullName, OwnerFile))))
                    folder.Delete(recursive: true);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The directory is in use, belongs to another user, or is being deleted by another process.
            }
        }
    }

    public void KeepIfNeededBy(CliException failure) => _isKept |= failure.NextStep?.Contains(Folder, StringComparison.Ordinal) == true;

    public void Dispose()
    {
        _owner.Dispose();
        File.Delete(Path.Combine(Folder, OwnerFile));
        if (!_isKept) Directory.Delete(Folder, recursive: true);
    }

    /// <summary>The lock covers owners in other containers, and the process ID covers file systems without locks.</summary>
    /// <exception cref="IOException">The file is locked.</exception>
    private static bool IsAbandoned(FileInfo owner)
    {
        // The owner writes its ID only after it has the lock.
        if (owner is not { Exists: true, Length: > 0 and < 16 }) return false;
        using var reader = new StreamReader(owner.Open(FileMode.Open, FileAccess.Read, FileShare.None));
        return int.TryParse(reader.ReadToEnd(), CultureInfo.InvariantCulture, out var id) && !IsRunning(id);
    }

    private static bool IsRunning(int processId)
    {
        try
        {
            using var process = Process.GetProcessById(processId);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
