namespace AkkaKv.Cli;

/// <summary>Checks that the last response in the dumps of etcd or DynamoDB does not point to a further page.</summary>
internal sealed class DumpPages
{
    /// <summary>The file whose latest response has more pages; null if there is none.</summary>
    private string? _unfinishedFile;

    public void BeginPage() => _unfinishedFile = null;

    public void ExpectNextPage(string file) => _unfinishedFile = file;

    /// <exception cref="CliException">A page is missing, and the options do not allow that.</exception>
    public void RequireComplete(ImportOptions options)
    {
        if (_unfinishedFile is null || options.AllowsTruncated) return;
        throw new CliException(
            ExitCode.Failed,
            $"{_unfinishedFile} is an incomplete dump: its last page is missing.",
            "Import all pages together and in order, or dump again without a limit. To import only these records, use --allow-truncated.",
            "Truncated");
    }
}
