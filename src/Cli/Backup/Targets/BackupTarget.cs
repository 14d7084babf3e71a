namespace AkkaKv.Cli;

/// <summary>Opens the target that a command line names.</summary>
internal static class BackupTarget
{
    /// <param name="location">A directory or <c>s3://bucket/prefix</c>.</param>
    /// <param name="environment">Looks up environment variables.</param>
    /// <param name="time">The clock; null for the system's.</param>
    public static IBackupTarget Open(string location, Func<string, string?> environment, TimeProvider? time = null)
    {
        const string Hint = "Specify a directory or s3://BUCKET/PREFIX.";
        if (string.IsNullOrWhiteSpace(location)) throw CliException.Usage("The backup target is empty.", Hint);
        if (location.StartsWith(S3Address.Scheme, StringComparison.OrdinalIgnoreCase))
            return new S3Target(S3Address.Parse(location, environment), time ?? TimeProvider.System);
        // A mistyped URL must not become a local directory, where the backup would appear to succeed.
        return location.Contains("://", StringComparison.Ordinal) || location.StartsWith("s3:", StringComparison.OrdinalIgnoreCase)
            ? throw CliException.Usage("The backup target is not a supported URL.", Hint)
            : new DirectoryTarget(DirectoryAddress.Resolve(location, environment));
    }
}
