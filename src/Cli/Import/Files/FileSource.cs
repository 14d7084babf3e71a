using System.Runtime.CompilerServices;

namespace AkkaKv.Cli;

/// <summary>The records of a file or of standard input, in any format that import reads.</summary>
internal sealed class FileSource : IRecordSource
{
    private readonly Stream _file;
    private readonly string _name;
    private readonly ImportOptions _options;
    private readonly TimeProvider _time;
    private readonly ImportNotices _notices;
    private InputText? _input;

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
    }

    public double? Progress => _input?.Progress;

    public string PlaceOf(long line) => $"{_name}:{line}";

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var isExact = _options.Format?.Kind == FormatKind.Tsv;
        _input = await InputText.OpenAsync(_file, _name, _options.Encoding, isExact, isLive: !_file.CanSeek, cancellationToken);
        var (rules, columns) = (CreateRules(isTable: false), CreateRules(isTable: true));
        var layout = FileLayout.Of(_input.Text.Head, _input.Text.IsWhole, _name, _options.Format, columns);
        if (layout.Kind is RecordLayout.JsonLines or RecordLayout.JsonText)
            _notices.Add($"Reading {_name} as JSON ({_input.EncodingName}).");
        if (layout.Kind == RecordLayout.PlainLines)
            _notices.Add($"Reading {_name} as lines of key, {KvJson.Display(layout.Separator)}, value ({_input.EncodingName}, no header).");
        if (layout.Notice is { } notice)
            _notices.Add(notice);
        var items = layout.Kind switch
        {
            RecordLayout.JsonLines => LineRecords.ReadJsonAsync(_input, rules, cancellationToken),
            RecordLayout.JsonText => ReadJsonTextAsync(_input, rules, cancellationToken),
            RecordLayout.Table => new TableRecords(_input, _name, layout, columns, _notices).ReadAsync(cancellationToken),
            _ => LineRecords.ReadPlainAsync(_input, layout, cancellationToken),
        };
        await foreach (var item in items)
            yield return item;
    }

    public ValueTask DisposeAsync() => _input?.DisposeAsync() ?? _file.DisposeAsync();

    private RecordFields CreateRules(bool isTable) =>
        new(_time) { Options = _options, Notices = _notices, TakesObjects = _options.BuildsObjects, MatchesNamesLoosely = isTable };

    private async IAsyncEnumerable<SourceItem> ReadJsonTextAsync(
        InputText input, RecordFields rules, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var (line, json, end) in new JsonTextReader(input.Text, _name, _options, _notices).ReadAsync(cancellationToken))
            yield return new SourceItem(line, end, () => JsonRecord.Parse(json, rules));
    }
}
