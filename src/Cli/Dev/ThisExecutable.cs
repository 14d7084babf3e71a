using System.Diagnostics;

namespace AkkaKv.Cli;

/// <summary>Starts this program again, through `dotnet` if it was started that way.</summary>
internal static class ThisExecutable
{
    private static readonly string? Library =
        IsDotnet(Environment.ProcessPath) ? Path.Combine(AppContext.BaseDirectory, "akkakv.dll") : null;

    /// <summary>The command to show to users: the plain name if that is on the search path.</summary>
    public static string DisplayName { get; } = Library is null ? NameOrPath() : $"dotnet {CommandText.Quote(Library)}";

    public static ProcessStartInfo StartInfo(params IEnumerable<string> arguments) =>
        new(Environment.ProcessPath!, Library is null ? arguments : [Library, .. arguments]);

    private static bool IsDotnet(string? path) => Path.GetFileNameWithoutExtension(path) == "dotnet";

    private static string NameOrPath()
    {
        var file = Path.GetFileName(Environment.ProcessPath!);
        var onPath = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Select(folder => Path.Combine(folder, file))
            .FirstOrDefault(File.Exists);
        if (onPath == Environment.ProcessPath)
            return Path.GetFileNameWithoutExtension(file);
        return CommandText.Quote(Paths.Short(Environment.ProcessPath!));
    }
}
