using System.Runtime.CompilerServices;

namespace AkkaKv.Cli;

/// <summary>One pass over the records of a file. It fails if the file is binary, or is an export that lacks its end.</summary>
/// <param name="input">The text of the file.</param>
/// <param name="name">The display name of the file.</param>
/// <param name="options">The command-line options.</param>
/// <param name="time">The clock for TTLs.</param>
/// <param name="notices">Receives notices about how the file is interpreted.</param>
/// <param name="pages">Follows the pages of a dump.</param>
internal sealed class FileRecords(
    InputText input, string name, ImportOptions options, TimeProvider time, ImportNotices notices, DumpPages pages)
{
    /// <summary>Reads the file without using its records. Invalid text records are no failure, because the import reports them.</summary>
    /// <exception cref="CliException">The file must not be imported.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        var hasBinaryHead = BinaryData.IsIn(input.Text.Head);
        var hasItems = false;
        try
        {
            var layout = DetectLayout();
            // JSON cannot contain binary data, so lines are enough to find it, and a syntax error does not end the search.
            // A dump must be parsed, because only its end tells whether it is complete.
            var isDump = options.Dialect == JsonDialect.DynamoDb || JsonTextReader.IsEnvelope(input.Text.Head);
            if (layout.Kind == RecordLayout.JsonText && (!isDump || options.AllowsTruncated))
                layout = new FileLayout(RecordLayout.JsonLines);
            await foreach (var _ in ReadAsync(layout, cancellationToken))
                hasItems = true;
        }
        catch (CliException failure) when (hasBinaryHead && !hasItems && failure.ExitCode != ExitCode.Usage)
        {
            // Advice about separators or columns would mislead.
            throw BinaryData.Failure($"{name} is a binary file, not text");
        }
    }

    public IAsyncEnumerable<SourceItem> ReadAsync(CancellationToken cancellationToken) => ReadAsync(DetectLayout(), cancellationToken);

    private static bool IsValid(SourceItem item)
    {
        try
        {
            item.Parse?.Invoke();
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private FileLayout DetectLayout()
    {
        var layout = FileLayout.Of(input.Text.Head, input.Text.IsWhole, name, options.Format, CreateRules(isTable: true));
        if (layout.Kind is RecordLayout.JsonLines or RecordLayout.JsonText)
            notices.Add($"Reading {name} as JSON ({input.EncodingName}).");
        if (layout.Kind == RecordLayout.PlainLines)
            notices.Add($"Reading {name} as lines of key, {KvJson.Display(layout.Separator)}, value ({input.EncodingName}, no header).");
        if (layout.Notice is { } notice)
            notices.Add(notice);
        return layout;
    }

    private async IAsyncEnumerable<SourceItem> ReadAsync(FileLayout layout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var items = layout.Kind switch
        {
            RecordLayout.JsonLines => LineRecords.ReadJsonAsync(input, CreateRules(isTable: false), cancellationToken),
            RecordLayout.JsonText => ReadJsonTextAsync(CreateRules(isTable: false), cancellationToken),
            RecordLayout.Table => new TableRecords(input, name, layout, CreateRules(isTable: true), notices).ReadAsync(cancellationToken),
            _ => LineRecords.ReadPlainAsync(input, layout, cancellationToken),
        };

        // Exports may have been concatenated or reordered, so the marks are counted.
        var unfinishedExports = 0;
        await foreach (var item in items)
        {
            if (item.HasBinaryData && !IsValid(item))
                throw BinaryData.Failure($"{name} is not a text file: line {item.Line:N0} has binary data");
            if (item.Mark == ExportMark.First) unfinishedExports++;
            if (item.Mark == ExportMark.Last) unfinishedExports--;
            // A header has no position of its own, and only carries its mark.
            if (item.End != default) yield return item;
        }

        if (unfinishedExports > 0 && !options.AllowsTruncated)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{name} is a truncated export: its last record is missing.",
                "Copy or export it again. If you removed records on purpose, or want those that remain, use --allow-truncated.",
                "Truncated");
        }
    }

    private RecordFields CreateRules(bool isTable) =>
        new(time) { Options = options, Notices = notices, TakesObjects = options.BuildsObjects, MatchesNamesLoosely = isTable };

    private async IAsyncEnumerable<SourceItem> ReadJsonTextAsync(
        RecordFields rules, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var (line, json, end) in new JsonTextReader(input.Text, name, options, pages).ReadAsync(cancellationToken))
            yield return new SourceItem(line, end, () => JsonRecord.Parse(json, rules));
    }
}
