using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Resolves the path of a directory target.</summary>
/// <remarks>
/// Almost any text is a valid relative path. A remote address would therefore become a folder in the working directory, which in a
/// container disappears with the container. A path that only looks like a mistake is accepted if the directory exists and the path is
/// absolute or begins with <c>./</c>, so every existing target stays accessible. The errors never quote the path, which may be an address
/// with a password.
/// </remarks>
internal static partial class DirectoryAddress
{
    private const string IfIntended =
        "If a local directory really has this name, create it first, and give its absolute path or begin the path with ./.";

    /// <summary>Returns the absolute path. A leading <c>~</c> is the home directory, as in a shell.</summary>
    /// <exception cref="CliException">The text is probably not meant as a local path.</exception>
    public static string Resolve(string location, Func<string, string?> environment)
    {
        var isExplicit = Path.IsPathRooted(location) || (location is ['.', var next, ..] && IsSeparator(next));
        if (isExplicit && Directory.Exists(location)) return Path.GetFullPath(location);
        if (TargetText.FindMistake(location) is { } mistake)
            throw CliException.Usage($"The backup target {mistake}.", $"Check how it is quoted. {IfIntended}");
        if (FindOtherMeaning(location) is { } meaning)
        {
            throw CliException.Usage(
                $"The backup target looks like {meaning}, not like a local directory.",
                $"Specify a local or mounted directory, or s3://BUCKET/PREFIX. {IfIntended}");
        }

        return Path.GetFullPath(location.StartsWith('~') ? ExpandHome(location, environment) : location);
    }

    private static string? FindOtherMeaning(string location)
    {
        if (location == "-") return "standard output";
        if (OperatingSystem.IsWindows() && Path.IsPathRooted(location)) return null;
        // Joining "/" and "/backups" also gives two slashes, but then the first directory exists.
        if (location.StartsWith("//", StringComparison.Ordinal))
            return Directory.Exists("/" + location.TrimStart('/').Split('/')[0]) ? null : "a network share";
        var first = location.Split('/')[0];
        if (!OperatingSystem.IsWindows() && first.Contains('\\', StringComparison.Ordinal)) return "a Windows path or a network share";
        if (TimeOfDay().Replace(first, "").Contains(':', StringComparison.Ordinal) || StorageService().IsMatch(location))
            return "a remote address";
        return first.EndsWith('=') ? "a setting" : null;
    }

    private static string ExpandHome(string location, Func<string, string?> environment)
    {
        const string NextStep = "Specify an absolute path.";
        if (location.Length > 1 && !IsSeparator(location[1]))
            throw CliException.Usage("The backup target begins with ~NAME, which only a shell expands.", NextStep);
        if (environment(OperatingSystem.IsWindows() ? "USERPROFILE" : "HOME") is not { } home || !Path.IsPathRooted(home))
            throw CliException.Usage("The backup target begins with ~, but the home directory is unknown.", NextStep);
        var expanded = Path.Join(home, location.AsSpan(1));
        // Earlier releases did not expand the tilde.
        return Directory.Exists(location)
            ? throw CliException.Usage(
                $"The backup target is ambiguous, because {Path.GetFullPath(location)} exists.",
                $"Specify either that path or {Path.GetFullPath(expanded)}.")
            : expanded;
    }

    private static bool IsSeparator(char character) =>
        character == Path.DirectorySeparatorChar || character == Path.AltDirectorySeparatorChar;

    /// <summary>The colons in a name such as <c>kv-2026-01-31T12:00:00+01:00</c> do not follow a host name.</summary>
    [GeneratedRegex(@"(?<![A-SU-Za-z\d.])[0-2]?\d(:[0-5]\d){1,2}(?!\d)")]
    private static partial Regex TimeOfDay();

    /// <summary>A URL without its colon, or the host name of a well-known object store without a scheme.</summary>
    [GeneratedRegex(
        @"^(s3a?|gs|https?|sftp|smb|nfs)//|^[^/]+\.((amazonaws|googleapis|backblazeb2|cloudflarestorage|digitaloceanspaces|wasabisys)\.com"
        + @"|core\.windows\.net)(/|$)",
        RegexOptions.IgnoreCase)]
    private static partial Regex StorageService();
}
