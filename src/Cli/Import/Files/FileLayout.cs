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
/// A file's layout, detected from its first lines. All layout detection happens here. An ambiguous file is rejected before anything is
/// written, and the error names the option that selects each interpretation.
/// </summary>
/// <param name="Kind">The layout.</param>
/// <param name="Separator">The field separator, or null to let the CSV parser detect it.</param>
internal sealed record FileLayout(RecordLayout Kind, byte[]? Separator = null)
{
    public static readonly char[] TableSeparators = ['\t', ',', ';', '|'];

    /// <summary>Common key-value separators, in the order in which they are suggested.</summary>
    private static readonly string[] PlainSeparators = ["=", ";", ",", "|", ": ", ":", " "];

    /// <summary>The line terminator: a line feed, or a carriage return in classic Mac OS files.</summary>
    public byte Feed { get; private init; } = (byte)'\n';

    /// <summary>True if all lines end in CR LF, so the CR is not part of any value.</summary>
    public bool EndsInReturns { get; private init; }

    /// <summary>True if the file is text and the user did not specify <c>tsv</c>. A trailing CR is then never part of a value.</summary>
    public bool IsText { get; private init; }

    /// <summary>True if the user specified the format or the separator.</summary>
    public bool IsSpecified { get; private init; }

    /// <summary>True if the user or the file's name says that the file consists of key-value lines.</summary>
    public bool AllowsBinaryKeys { get; private init; }

    /// <summary>A notice to print before the import, or null.</summary>
    public string? Notice { get; private init; }

    /// <param name="head">The first bytes of the text.</param>
    /// <param name="isWhole">True if <paramref name="head"/> is the entire file.</param>
    /// <param name="name">The file name, used in messages and for its extension.</param>
    /// <param name="format">The format that the user specified, or null to detect it.</param>
    /// <param name="rules">Recognizes column names.</param>
    /// <exception cref="CliException">The layout is unknown or ambiguous.</exception>
    public static FileLayout Of(ReadOnlySpan<byte> head, bool isWhole, string name, RecordFormat? format, RecordFields rules)
    {
        if (rules.Options.Dialect != JsonDialect.Map && !rules.HasKey(["ModelName"]) && JsonLayout.IsWorkbenchModel(head))
            throw WorkbenchModel(name);
        if (rules.Options.Dialect is JsonDialect.Map or JsonDialect.DynamoDb)
            return new FileLayout(RecordLayout.JsonText);
        var isExact = format?.Kind == FormatKind.Tsv;
        var feed = isExact || head.Contains((byte)'\n') || !head.Contains((byte)'\r') ? (byte)'\n' : (byte)'\r';
        var lines = LinesOf(head, feed, isWhole);
        var firstLine = lines.Find(line => !IsBlank(line.Bytes));
        var first = firstLine.Bytes ?? [];
        var isTable = name.EndsWith(".csv", StringComparison.OrdinalIgnoreCase) || rules.Options.HasBackslashEscapes
            || first.AsSpan().StartsWith("sep="u8);
        var givenSeparator = format?.Separator is null ? null : format.SeparatorBytes;
        if (rules.Options.Columns is { } columns)
            return new FileLayout(RecordLayout.Table, givenSeparator ?? SeparatorOf(first, columns, name));
        byte[]? headerSeparator = HeaderSeparator(first, rules) is { } separator ? [(byte)separator] : null;
        if (format?.Kind == FormatKind.Csv || rules.Options.HasHeader)
            return new FileLayout(RecordLayout.Table, givenSeparator ?? headerSeparator);
        if (format?.Kind == FormatKind.Json || (format is null && JsonLayout.IsJson(first, isTable)))
            return new FileLayout(feed == '\r' ? RecordLayout.JsonText : JsonLayout.Of(first, firstLine.HasFeed || isWhole));
        if (format is null && (isTable || headerSeparator is not null))
            return new FileLayout(RecordLayout.Table, headerSeparator);

        var cut = format?.SeparatorBytes ?? "\t"u8.ToArray();
        var records = lines.Where(line => !IsBlank(line.Bytes)).ToList();
        if (records.Count > 0 && !records.Exists(line => line.Bytes.AsSpan().IndexOf(cut) >= 0))
        {
            // A comment or a Markdown code fence may precede the first object.
            return format is null && records.Find(line => JsonLayout.IsJson(line.Bytes, isTable)) is { Number: > 0 } json
                ? new FileLayout(JsonLayout.Of(json.Bytes, isEnded: true))
                : throw NoSeparator(name, cut, records.ConvertAll(line => line.Bytes));
        }

        var needsHeader = rules.Options.BuildsObjects || rules.Options.IgnoredFields.Count > 0;
        if (format is not null && (needsHeader || rules.Options.HasBackslashEscapes))
            throw CliException.Usage("TSV does not support --key, --as-object, --ignore or --backslash-escapes.", "Use --format csv.");
        if (format is null && (needsHeader || FormatAmbiguity.IsTable(records, cut)))
            return new FileLayout(RecordLayout.Table, cut);
        var ambiguity = format is null or { IsImplied: true } ? FormatAmbiguity.Of(records, cut) : null;
        if (format is null && ambiguity is not null)
            throw new CliException(ExitCode.Failed, $"{name}{ambiguity.Evidence}", ambiguity.NextStep, "Ambiguous");
        return new FileLayout(RecordLayout.PlainLines, cut)
        {
            Feed = feed,
            IsSpecified = format is not null,
            AllowsBinaryKeys = format is not null || Path.GetFileName(name).Contains(".tsv", StringComparison.OrdinalIgnoreCase),
            EndsInReturns = feed == '\n' && lines.Count > 0 && lines.TrueForAll(line => line.Bytes is [.., (byte)'\r'] || !line.HasFeed),
            IsText = format is null && KvJson.IsPrintable(head[..lines.Sum(line => line.Bytes.Length + (line.HasFeed ? 1 : 0))]),
            Notice = ambiguity is null ? null : $"{name}{ambiguity.Evidence} {ambiguity.NextStep}",
        };
    }

    public static bool IsBlank(ReadOnlySpan<byte> line) => line.IndexOfAnyExcept(" \t\r"u8) < 0;

    /// <summary>Each of the <see cref="TableSeparators"/> that occurs outside quotes, as often as it does.</summary>
    public static List<char> UnquotedSeparators(ReadOnlySpan<byte> row)
    {
        var separators = new List<char>();
        var isQuoted = false;
        foreach (var next in row)
        {
            isQuoted ^= next == '"';
            if (!isQuoted && TableSeparators.Contains((char)next))
                separators.Add((char)next);
        }

        return separators;
    }

    /// <summary>The error for a first row that could have any of several separators.</summary>
    public static CliException AmbiguousSeparator(string evidence, IEnumerable<char> candidates) => new(
        ExitCode.Failed,
        evidence,
        $"Use {string.Join(" or ", candidates.Select(each => $"--format csv --separator {KvJson.Display([(byte)each])}"))}.",
        "Ambiguous");

    /// <summary>The separator that splits the first line into the given columns; null if none does.</summary>
    private static byte[]? SeparatorOf(byte[] line, IReadOnlyList<string> columns, string name)
    {
        var candidates = UnquotedSeparators(line).CountBy(each => each).Where(found => found.Value == columns.Count - 1)
            .Select(found => found.Key).ToList();
        return candidates switch
        {
            [] => null,
            [var only] => [(byte)only],
            _ => throw AmbiguousSeparator($"The separator of {name} is ambiguous.", candidates),
        };
    }

    private static CliException WorkbenchModel(string name) => new(
        ExitCode.Failed,
        $"{name} is a NoSQL Workbench model, whose tables must be imported one at a time.",
        "Extract the items of a table: jq -c '.DataModel[] | select(.TableName == \"TABLE\") | (., .TableFacets[]?) | .TableData[]?' "
        + "FILE > items.json. Import them with --from dynamodb, and --key or --key-template.",
        "BadInput");

    /// <summary>Returns the separator if the line is a header row; otherwise null.</summary>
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
        var other = PlainSeparators.FirstOrDefault(
            candidate => lines.TrueForAll(line => line.AsSpan().IndexOf(Encoding.UTF8.GetBytes(candidate)) > 0));
        return new CliException(
            ExitCode.Failed,
            $"{name} has no separator {KvJson.Display(separator)} between keys and values.",
            other is null
                ? "Supported formats are JSON, CSV with key and value columns, and lines with a tab between key and value."
                : $"Use --separator '{other}' for key-value lines, or --format csv for a table.",
            "BadInput");
    }

    /// <summary>Splits the head into lines, omitting the last line if it may be incomplete.</summary>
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
