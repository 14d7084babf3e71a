using System.Runtime.CompilerServices;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Reads one record per line, as delimited text or JSON. An invalid line does not affect the others.</summary>
internal static class LineRecords
{
    /// <summary>Reads key-value lines. Each is split at the first separator, and its bytes are not decoded.</summary>
    public static async IAsyncEnumerable<SourceItem> ReadPlainAsync(
        InputText input, FileLayout layout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lines = new LineReader(input.Text, layout.Feed, input.MarkBytes);
        while (await lines.ReadAsync(cancellationToken) is { } line)
        {
            var item = Item(line, IsBlank(line.Bytes.Span, layout.Separator!), () => ParsePlain(line, layout));
            yield return item with { Mark = ExportMarks.OfPlainLine(line.Bytes.Span) };
        }
    }

    public static async IAsyncEnumerable<SourceItem> ReadJsonAsync(
        InputText input, RecordFields rules, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lines = new LineReader(input.Text, offset: input.MarkBytes);
        while (await lines.ReadAsync(cancellationToken) is { } line)
        {
            var isComment = line.Bytes.Span.TrimStart((byte)' ').StartsWith("//"u8);
            var isBlank = isComment || FileLayout.IsBlank(line.Bytes.Span);
            var item = Item(line, isBlank, () => JsonRecord.Parse(WithoutComma(line.Bytes), rules));
            yield return item with { Mark = ExportMarks.OfJsonLine(line.Bytes.Span) };
        }
    }

    private static SourceItem Item(Line line, bool isBlank, Func<ImportRecord> parse)
    {
        var end = new ImportPosition(line.Number, line.EndOffset);
        if (line.IsTooLong)
            parse = () => throw new FormatException($"the line is longer than {LineReader.LimitBytes:N0} bytes");
        return new SourceItem(line.Number, end, isBlank && !line.IsTooLong ? null : parse) { HasBinaryData = line.HasBinaryData };
    }

    /// <summary>Lines copied from a JSON array still end in commas.</summary>
    private static ReadOnlyMemory<byte> WithoutComma(ReadOnlyMemory<byte> line)
    {
        var text = line.Span.TrimEnd(" \t\r"u8);
        return text is [.., (byte)'}', (byte)','] ? line[..(text.Length - 1)] : line;
    }

    /// <summary>Also true for an empty spreadsheet row, which contains only separators.</summary>
    private static bool IsBlank(ReadOnlySpan<byte> line, byte[] separator) => FileLayout.IsBlank(line) && line.IndexOf(separator) <= 0;

    private static ImportRecord ParsePlain(Line line, FileLayout layout)
    {
        var record = ParsePlain(line.Bytes, layout);
        // Any binary file has some lines with a tab. An export also ends each line, and its keys are seldom binary.
        var isPlausible = !line.HasBinaryData
            || ((line.HasFeed || layout.IsSpecified) && (layout.AllowsBinaryKeys || !BinaryData.IsIn(record.Row.Key)));
        return isPlausible ? record : throw new FormatException("the line is binary data");
    }

    private static ImportRecord ParsePlain(ReadOnlyMemory<byte> line, FileLayout layout)
    {
        string? remark = null;
        string? loss = null;
        if (line.Span is [.., (byte)'\r'])
        {
            if (layout.EndsInReturns || layout.IsText)
                line = line[..^1];
            if (!layout.EndsInReturns && layout.IsText)
                loss = "the value loses its final carriage return, which other lines lack and --format tsv would keep";
            else if (!layout.EndsInReturns)
                remark = "the carriage return at the end of the line is treated as part of the value";
        }

        if (layout.IsText && !Utf8.IsValid(line.Span))
            remark = "the line is not UTF-8; its bytes are kept";
        var cut = line.Span.IndexOf(layout.Separator);
        if (cut < 0)
            throw new FormatException($"there is no separator {KvJson.Display(layout.Separator)} in the line");
        var key = RecordFields.CheckKey(line[..cut].ToArray());
        var value = line[(cut + layout.Separator!.Length)..].ToArray();
        return new ImportRecord(new KvRow(key, [new KvVersion(value, Version: null, ContentType: null)]), remark) { Loss = loss };
    }
}
