namespace AkkaKv.Cli;

/// <summary>Resolves the FILE arguments of an import.</summary>
internal static class ImportPaths
{
    public const string StandardInput = "-";

    /// <summary>Lists the files to read, in order. A directory stands for its files, sorted by name.</summary>
    /// <exception cref="CliException">An argument is not a file or a directory of files.</exception>
    public static List<string> Expand(string[] arguments)
    {
        if (arguments is [StandardInput])
            return [StandardInput];

        // When an import is resumed, a wildcard also matches its state file.
        var files = arguments.Where(path => arguments.Length == 1 || !IsStateFile(path)).SelectMany(FilesOf).ToList();
        return files.Count > 0 ? files : throw new CliException(ExitCode.Usage, $"{arguments[0]} has no files to import.", error: "NoFile");
    }

    /// <summary>The default state file, which is beside the first argument; null if there is no such file or directory.</summary>
    public static string? StateFileOf(string[] arguments)
    {
        if (arguments is [] or [StandardInput, ..])
            return null;
        var first = Directory.Exists(arguments[0]) ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(arguments[0])) : arguments[0];
        return first + ImportState.Extension;
    }

    public static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0, FileOptions.SequentialScan);

    private static List<string> FilesOf(string path)
    {
        if (path == StandardInput)
            throw CliException.Usage("Standard input cannot be combined with other files.", "Import it separately.");
        if (path.Contains("://", StringComparison.Ordinal))
            throw CliException.Usage("FILE must be a path, not a URL.", $"For a database, use {SqlAddress.Option} CONNECTION --table NAME");
        if (File.Exists(path))
            return [path];
        if (!Directory.Exists(path))
            throw new CliException(ExitCode.Usage, $"File not found: {path}", error: "NoFile");

        var entries = Directory.EnumerateFileSystemEntries(path)
            .Where(entry => !Path.GetFileName(entry).StartsWith('.') && !IsStateFile(entry))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (entries.Find(Directory.Exists) is { } nested)
        {
            throw new CliException(
                ExitCode.Usage, $"{path} contains the directory {nested}.", "Name the files, or directories with only files.", "NoFile");
        }

        return entries;
    }

    private static bool IsStateFile(string path) => Path.GetFileName(path).Contains(ImportState.Extension, StringComparison.Ordinal);
}
