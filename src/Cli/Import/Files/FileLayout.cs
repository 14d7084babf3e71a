using System.Text;

namespace AkkaKv.Cli;

internal enum RecordLayout
{
    /// <summary>One JSON object per line. An invalid line does not affect the others.</summary>
    JsonLines,

    /// <summary>JSON objects in arrays, over several lines, or in an etcd response.</summary>
    JsonText,

    Table,

    PlainLines,
}

/// <summary>
/// How a file is laid out, judged by its first lines. This is the one place that decides it. A file that can be read in two ways is refused with the
/// option for each, so that nothing is written as it was not meant.
/// </summary>
/// <param name="Kind">The layout.</param>
/// <param name="Separator">The separator of cells or of key and value; null to find that of a table.</param>
internal sealed record FileLayout(RecordLayout Kind, byte[]? Separator = null)
{
    public static readonly char[] TableSeparators = ['\t', ',', ';', '|'];

    /// <summary>Separators that people use in plain lines, in the order in which they are proposed.</summary>
    private static readonly string[] PlainSeparators = ["=", ";", ",", "|", ": ", ":", " "];

    /// <summary>The byte that ends a line: a line feed, or a carriage return in files from an old Mac.</summary>
    public byte Feed { get; private init; } = (byte)'\n';

    /// <summary>True if all lines end in CR LF, so that the CR is part of no value.</summary>
    public bool EndsInReturns { get; private init; }

    /// <summary>True if the file is text that nobody has called <c>tsv</c>: then a CR is never part of a value.</summary>
    public bool IsText { get; private init; }

    /// <summary>What the user should know before the import; null if there is nothing to say.</summary>
    public string? Notice { get; private init; }

    /// <param name="head">The first bytes of the text.</param>
    /// <param name="isWhole">True if there are no more.</param>
    /// <param name="name">The name of the file, for messages; its extension counts.</param>
    /// <param name="format">What the user has named; null to find it.</param>
    /// <param name="rules">Knows the names of columns.</param>
    /// <exception cref="CliException">The layout is not known, or ambiguous.</exception>
    public static FileLayout Of(ReadOnlySpan<byte> head, bool isWhole, string name, RecordFormat? format, RecordFields rules)
    {
        if (rules.Options.Dialect is JsonDialect.Map or JsonDialect.DynamoDb)
            return new FileLayout(RecordLayout.JsonText);
        var isExact = format?.Kind == FormatKind.Tsv;
        var feed = isExact || head.Contains((byte)'\n') || !head.Contains((byte)'\r') ? (byte)'\n' : (byte)'\r';
        var lines = LinesOf(head, feed, isWhole);
        var firstLine = lines.Find(line => !IsBlank(line.Bytes));
        var first = firstLine.Bytes ?? [];
        var isTable = name.EndsWith(".csv", StringComparison.OrdinalIgnoreCase) || rules.Options.HasBackslashEscapes
            || first.AsSpan().StartsWith("sep="u8);
        byte[]? headerSeparator = HeaderSeparator(first, rules) is { } separator ? [(byte)separator] : null;
        if (format?.Kind == FormatKind.Csv)
            return new FileLayout(RecordLayout.Table, format.Separator is null ? headerSeparator : format.SeparatorBytes);
        if (format?.Kind == FormatKind.Json || (format is null && JsonLayout.IsJson(first, isTable)))
            return new FileLayout(feed == '\r' ? RecordLayout.JsonText : JsonLayout.Of(first, firstLine.HasFeed || isWhole));
        if (format is null && (isTable || headerSeparator is not null))
            return new FileLayout(RecordLayout.Table, headerSeparator);

        var cut = format?.SeparatorBytes ?? "\t"u8.ToArray();
        var records = lines.Where(line => !IsBlank(line.Bytes)).ToList();
        if (records.Count > 0 && !records.Exists(line => line.Bytes.AsSpan().IndexOf(cut) >= 0))
        {
            // Perhaps a comment, or the fence of a web page, stands before the first object.
            return format is null && records.Find(line => JsonLayout.IsJson(line.Bytes, isTable)) is { Number: > 0 } json
                ? new FileLayout(JsonLayout.Of(json.Bytes, isEnded: true))
                : throw NoSeparator(name, cut, records.ConvertAll(line => line.Bytes));
        }

        var needsHeader = rules.Options.BuildsObjects || rules.Options.IgnoredFields.Count > 0;
        if (format is not null && (needsHeader || rules.Options.HasBackslashEscapes))
            throw CliException.Usage("TSV does not support --key, --as-object, --ignore or --backslash-escapes.", "Use --format csv.");
        if (format is null && (needsHeader || FormatAmbiguity.IsTable(records, cut)))
            return new FileLayout(RecordLayout.Table, cut);
        var doubt = format is null or { IsImplied: true } ? FormatAmbiguity.Of(records, cut) : null;
        if (format is null && doubt is not null)
            throw new CliException(ExitCode.Failed, $"{name}{doubt.Fault}", doubt.NextStep, "Ambiguous");
        return new FileLayout(RecordLayout.PlainLines, cut)
        {
            Feed = feed,
            EndsInReturns = feed == '\n' && lines.Count > 0 && lines.TrueForAll(line => line.Bytes is [.., (byte)'\r'] || !line.HasFeed),
            IsText = format is null && KvJson.IsPrintable(head[..lines.Sum(line => line.Bytes.Length + (line.HasFeed ? 1 : 0))]),
            Notice = doubt is null ? null : $"{name}{doubt.Fault} {doubt.NextStep}",
        };
    }

    public static bool IsBlank(ReadOnlySpan<byte> line) => line.IndexOfAnyExcept(" \t\r"u8) < 0;

    /// <summary>The separator with which the line names the columns of a record; null if it does not.</summary>
    private static char? HeaderSeparator(byte[] line, RecordFields rules)
    {
        var text = Encoding.UTF8.GetString(line);
        foreach (var separator in TableSeparators)
        {
            var names = text.Split(separator, StringSplitOptions.TrimEntries).Select(cell => cell.Trim('"')).ToList();
            if (names.Count > 1 && rules.HasKey(names) && (rules.TakesObjects || rules.HasValue(names)))
                return separator;
        }

        return null;
    }

    private static CliException NoSeparator(string name, byte[] separator, List<byte[]> lines)
    {
        var other = PlainSeparators.FirstOrDefault(other => lines.TrueForAll(line => line.AsSpan().IndexOf(Encoding.UTF8.GetBytes(other)) > 0));
        return new CliException(
            ExitCode.Failed,
            $"{name} has no separator {KvJson.Display(separator)} between keys and values.",
            other is null
                ? "Supported formats are JSON, CSV with key and value columns, and lines with a tab between key and value."
                : $"Use --separator '{other}' for key-value lines, or --format csv for a table.",
            "BadInput");
    }

    /// <summary>The lines of the head, without a last one that may go on.</summary>
    private static List<HeadLine> LinesOf(ReadOnlySpan<byte> head, byte feed, bool isWhole)
    {
        var lines = new List<HeadLine>();
        while (!head.IsEmpty)
        {
            var end = head.IndexOf(feed);
            if (end < 0 && !isWhole && lines.Count > 0)
                break;
            lines.Add(new HeadLine(lines.Count + 1, (end < 0 ? head : head[..end]).ToArray(), end >= 0));
            head = end < 0 ? default : head[(end + 1)..];
        }

        return lines;
    }
}

/// <summary>One of the first lines of a file, without its line feed.</summary>
internal readonly record struct HeadLine(int Number, byte[] Bytes, bool HasFeed);
