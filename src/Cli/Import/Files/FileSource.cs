using System.Runtime.CompilerServices;

namespace AkkaKv.Cli;

/// <summary>The records of a file or of standard input, in any format that import reads.</summary>
/// <remarks>The input is read twice, so that a binary or truncated file is rejected before any record is written.</remarks>
internal sealed class FileSource : IRecordSource
{
    private readonly Stream _file;
    private readonly string _name;
    private readonly ImportOptions _options;
    private readonly TimeProvider _time;
    private readonly ImportNotices _notices;
    private readonly PreviewableInput _bytes;

    /// <param name="file">The bytes of the file.</param>
    /// <param name="name">The display name of the file.</param>
    /// <param name="options">The command-line options.</param>
    /// <param name="time">The clock for TTLs.</param>
    /// <param name="notify">Receives notices about how the file is interpreted.</param>
    public FileSource(Stream file, string name, ImportOptions options, TimeProvider time, Action<string> notify)
    {
        _file = file;
        _name = name;
        _options = options;
        _time = time;
        _notices = new ImportNotices(notify);
        _bytes = new PreviewableInput(file);
    }

    public double? Progress => _bytes.Progress;

    public string PlaceOf(long line) => $"{_name}:{line}";

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = new DumpPages();
        await CheckAsync(pages, cancellationToken);
        pages.RequireComplete(_options);
        await foreach (var item in ReadCheckedAsync(pages, cancellationToken))
            yield return item;
        pages.RequireComplete(_options);
    }

    /// <summary>Reads a file that has passed <see cref="CheckAsync"/>.</summary>
    public async IAsyncEnumerable<SourceItem> ReadCheckedAsync(
        DumpPages pages, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _bytes.Rewind();
        await using var text = await OpenAsync(cancellationToken);
        await foreach (var item in new FileRecords(text, _name, _options, _time, _notices, pages).ReadAsync(cancellationToken))
            yield return item;
    }

    public async ValueTask DisposeAsync()
    {
        await _bytes.DisposeAsync();
        await _file.DisposeAsync();
    }

    /// <exception cref="CliException">The file must not be imported.</exception>
    public async Task CheckAsync(DumpPages pages, CancellationToken cancellationToken)
    {
        await _bytes.FillAsync(_time, cancellationToken);
        try
        {
            await using var text = await OpenAsync(cancellationToken);
            await new FileRecords(text, _name, _options, _time, new ImportNotices(_ => { }), pages).CheckAsync(cancellationToken);
        }
        catch (PreviewEndedException)
        {
            // The rest of the pipe is checked while it is imported.
            pages.BeginPage();
        }
    }

    private Task<InputText> OpenAsync(CancellationToken cancellationToken) => InputText.OpenAsync(
        _bytes, _name, _options.Encoding, isExact: _options.Format?.Kind == FormatKind.Tsv, _bytes.IsLive, cancellationToken);
}
