namespace AkkaKv.Cli;

/// <summary>The directory of <c>dev --temporary</c>. Disposing deletes it, unless an error refers the user to a file in it.</summary>
internal sealed class TemporaryDevFolder : IDisposable
{
    public const string Advice = "Set TMPDIR to a writable directory with free space.";

    private bool _isKept;

    /// <exception cref="CliException">The directory cannot be created.</exception>
    public TemporaryDevFolder()
    {
        try
        {
            Folder = Directory.CreateTempSubdirectory("akkakv-dev-").FullName;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed, $"Cannot create a directory in {Path.GetTempPath()}: {exception.Message}", Advice, "DataFolder");
        }
    }

    public string Folder { get; }

    public void KeepIfNeededBy(CliException failure) => _isKept |= failure.NextStep?.Contains(Folder, StringComparison.Ordinal) == true;

    public void Dispose()
    {
        if (!_isKept) Directory.Delete(Folder, recursive: true);
    }
}
