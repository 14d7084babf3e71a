namespace AkkaKv.Testing;

/// <summary>Reads and sets Unix permissions in octal notation.</summary>
public static class FileModes
{
    public static string Of(string path) =>
        OperatingSystem.IsWindows() ? throw new PlatformNotSupportedException() : Convert.ToString((int)File.GetUnixFileMode(path), 8);

    public static void Set(string path, string mode)
    {
        if (OperatingSystem.IsWindows()) throw new PlatformNotSupportedException();
        File.SetUnixFileMode(path, (UnixFileMode)Convert.ToInt32(mode, 8));
    }

    /// <summary>Lets everyone read a directory and all that it contains.</summary>
    public static void Publish(string directory)
    {
        foreach (var path in TreeOf(directory)) Set(path, Directory.Exists(path) ? "755" : "644");
    }

    /// <summary>The paths in a directory tree whose mode is not 0600 for a file or 0700 for a directory.</summary>
    public static IEnumerable<string> NotPrivateIn(string directory) =>
        TreeOf(directory).Where(path => Of(path) != (Directory.Exists(path) ? "700" : "600"));

    private static string[] TreeOf(string directory) =>
        [directory, .. Directory.GetFileSystemEntries(directory, "*", SearchOption.AllDirectories)];
}
