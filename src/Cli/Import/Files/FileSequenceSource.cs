using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>The records of several files, each in its own format. Lines are numbered as if the files were concatenated.</summary>
/// <remarks>
/// All files are checked before the first record is returned. A position includes a hash of the names and lengths of the files before it,
/// so that a resumed import does not skip a file that was added in between.
/// </remarks>
internal sealed class FileSequenceSource(IReadOnlyList<string> paths, ImportOptions options, TimeProvider time, Action<string> notify)
    : IRecordSource
{
    /// <summary>For each file that has been opened, the number of lines in the files before it.</summary>
    private readonly List<long> _linesBefore = [];
    private int _finishedFiles;

    public double? Progress => (double)Volatile.Read(ref _finishedFiles) / paths.Count;

    public string PlaceOf(long line)
    {
        var place = Locate(line);
        return $"{place.File}:{place.Line}";
    }

    public (string? File, long Line) Locate(long line)
    {
        var file = _linesBefore.FindLastIndex(before => before < line);
        return (paths[file], line - _linesBefore[file]);
    }

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = new DumpPages();
        foreach (var path in paths)
        {
            await using var file = Open(path);
            await file.CheckAsync(pages, cancellationToken);
        }

        pages.RequireComplete(options);
        var end = default(ImportPosition);
        var hash = 0UL;
        foreach (var path in paths)
        {
            var linesBefore = end.Lines;
            _linesBefore.Add(linesBefore);
            hash = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{end.Bytes} {Path.GetFileName(path)}"), (long)hash);

            await using var file = Open(path);
            await foreach (var item in file.ReadCheckedAsync(pages, cancellationToken))
            {
                end = new ImportPosition(linesBefore + item.End.Lines, item.End.Bytes, hash);
                yield return item with { Line = linesBefore + item.Line, End = end };
            }

            Interlocked.Increment(ref _finishedFiles);
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private FileSource Open(string path)
    {
        var stream = ImportPaths.Open(path);
        if (stream.CanSeek)
            return new FileSource(stream, path, options, time, notify);
        stream.Dispose();
        throw CliException.Usage($"{path} is a pipe, which cannot be combined with other files.", "Import it separately.");
    }
}
