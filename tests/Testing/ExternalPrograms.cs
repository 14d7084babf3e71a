namespace AkkaKv.Testing;

/// <summary>Finds the programs that some tests need in addition to the .NET SDK.</summary>
public static class ExternalPrograms
{
    /// <summary>Returns the full path of a program, or null if it is not installed.</summary>
    /// <param name="program">A name on the PATH, or the absolute path of an installed file.</param>
    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .Select(folder => Path.Combine(folder, program))
        .FirstOrDefault(File.Exists);

    /// <summary>Returns the reason to skip a test that needs these programs, or null if all of them are installed.</summary>
    public static string? SkipReason(params string[] programs) =>
        programs.Where(program => Find(program) is null).ToList() is [_, ..] missing ? Missing(string.Join(", ", missing)) : null;

    /// <summary>Formats a skip reason. <c>.ci/run</c> looks for its first words, and fails if it finds them.</summary>
    public static string Missing(string what) => $"Missing program: {what}. See docs/contributing.md for how to install it.";
}
