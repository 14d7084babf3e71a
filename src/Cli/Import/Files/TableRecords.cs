using System.Runtime.CompilerServices;
using System.Text.Unicode;
using CsvHelper;

namespace AkkaKv.Cli;

/// <summary>
/// Reads CSV. The first row must be a header, unless the user names the columns, or there are only two: the key and the value.
/// </summary>
internal sealed class TableRecords
{
    private const string TextAfterQuote = "unexpected text after a closing quote";
    private const string FirstRowIsData = "The first row is imported as data. If it is a header, change it to key,value or use --key NAME.";

    private readonly InputText _input;
    private readonly string _name;
    private readonly FileLayout _layout;
    private readonly RecordFields _rules;
    private readonly ImportNotices _notices;
    private readonly bool _hasSeparatorHint;
    private (long Line, string Error) _lastError;

    /// <param name="input">The text of the file.</param>
    /// <param name="name">The display name of the file.</param>
    /// <param name="layout">Provides the separator, if it is known.</param>
    /// <param name="rules">Turns cells into a record.</param>
    /// <param name="notices">Receives notices about how the file is interpreted.</param>
    /// <exception cref="CliException">The separator has several bytes.</exception>
    public TableRecords(InputText input, string name, FileLayout layout, RecordFields rules, ImportNotices notices)
    {
        if (layout.Separator is { Length: > 1 })
        {
            throw CliException.Usage(
                "The CSV separator must be one ASCII character.",
                "Replace the separator in the file, or use --format tsv for keys and values.");
        }

        _input = input;
        _name = name;
        _layout = layout;
        _rules = rules;
        _notices = notices;
        _hasSeparatorHint = input.Text.Head.StartsWith("sep="u8);
    }

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var hasPadding = await InspectHeadAsync(cancellationToken);
        await using var table = Open(_input.Text, hasPadding);
        List<string>? columns = null;
        var isMarked = false;
        while (await MoveAsync(table, cancellationToken))
        {
            if (columns is null && !IsBlank(table))
            {
                isMarked = ExportMarks.OfCsvHeader(table.RawRecord) == ExportMark.First;
                (columns, var isHeader) = ReadHeader(table);
                _notices.Add($"Reading {_name} as CSV ({_input.EncodingName}, separator {DisplaySeparator(table)}"
                    + (hasPadding ? ", spaces around fields trimmed" : "")
                    + (isHeader ? ", header row)." : ", no header).")
                    + (isHeader || _rules.Options.Columns is not null ? "" : $" {FirstRowIsData}"));
                if (isMarked)
                    yield return new SourceItem(table.LineNumber, default, Parse: null) { Mark = ExportMark.First };
                if (isHeader)
                    continue;
            }

            // The position refers to the whole row, even if a quoted field spans several lines.
            var end = new ImportPosition(table.LineNumber, _input.MarkBytes + table.ByteOffset + table.RawRecord.Length);
            var isRecord = columns is not null && !IsBlank(table);
            yield return new SourceItem(table.LineNumber, end, isRecord ? () => Parse(table, columns!) : null)
            {
                HasBinaryData = BinaryData.IsIn(table.RawRecord),
                Mark = isMarked && isRecord ? ExportMarks.OfCsvRow(table.RawRecord, table.GetSpan(0), table.Separator) : ExportMark.None,
            };
        }
    }

    /// <summary>Checks the escape style before any row is imported. Returns true if the header has a space after each separator.</summary>
    private async Task<bool> InspectHeadAsync(CancellationToken cancellationToken)
    {
        using var head = new MemoryStream(_input.Text.Head.ToArray());
        await using var table = Open(head, trim: false);
        bool? hasPadding = null;
        while (await MoveAsync(table, cancellationToken))
        {
            if (!IsBlank(table))
                hasPadding ??= IsPaddedHeader(table);
            if (_lastError == (table.LineNumber, TextAfterQuote) && NeedsBackslashEscapes(table))
            {
                throw new CliException(
                    ExitCode.Failed,
                    $"{_name}:{table.LineNumber} escapes a quote with a backslash, which is not standard CSV.",
                    "Use --backslash-escapes.",
                    "Ambiguous");
            }
        }

        _lastError = default;
        return hasPadding ?? false;
    }

    private CsvReader Open(Stream text, bool trim)
    {
        if (_rules.Options.HasBackslashEscapes)
            text = new BackslashEscapeStream(text);
        return CsvReader.Create(text, Options(trim));
    }

    private CsvReaderOptions Options(bool trim) => new()
    {
        Separator = _layout.Separator is [var separator] ? (char)separator : null,
        HasHeader = false,
        TrackLineNumbers = true,
        MaxRecordSize = LineReader.LimitBytes,
        TrimWhitespace = trim,
        OnMalformedRecord = exception => _lastError = (exception.LineNumber, exception.Reason switch
        {
            CsvMalformedReason.TextAfterClosingQuote => TextAfterQuote,
            CsvMalformedReason.UnterminatedQuote => "unterminated quoted field",
            _ => "",
        }),
    };

    private async ValueTask<bool> MoveAsync(CsvReader table, CancellationToken cancellationToken)
    {
        try
        {
            return await table.ReadAsync(cancellationToken);
        }
        catch (CsvFormatException exception)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{_name}:{exception.LineNumber} starts a row longer than {LineReader.LimitBytes:N0} bytes.",
                "Check for a missing closing quote.",
                "BadInput");
        }
    }

    /// <summary>Reads the column names. Two columns without a header are the key and the value.</summary>
    private (List<string> Columns, bool IsHeader) ReadHeader(CsvReader table)
    {
        var names = Enumerable.Range(0, table.FieldCount).Select(column => table.GetString(column).Trim()).ToList();
        while (names is [.., ""])
            names.RemoveAt(names.Count - 1);
        if (_rules.Options.Columns is { } given)
            return UseColumns([.. given], names, table);
        if (_rules.HasKey(names))
        {
            RejectRecordAsHeader(names, table.LineNumber);
            Check(names, table.LineNumber);
            return (names, true);
        }

        if (_layout.Separator is null && _rules.KeyName is null && !_hasSeparatorHint
            && FileLayout.UnquotedSeparators(table.RawRecord).Distinct().ToList() is { Count: > 1 } candidates)
        {
            throw FileLayout.AmbiguousSeparator(
                $"{_name}:{table.LineNumber} has no \"key\" column, and its separator is ambiguous.", candidates);
        }

        if (names.Count == 2 && !_rules.TakesObjects && !_rules.Options.HasHeader)
        {
            return (["key", "value"], false);
        }

        throw new CliException(
            ExitCode.Failed,
            $"{_name}:{table.LineNumber} has no column named \"{_rules.KeyName ?? "key"}\".",
            "The first line must be a header, such as key,value. Remove any title rows, or select the key column with --key NAME. "
            + "For several key columns, use --key-template. Without a header, name the columns with --columns. "
            + "For another separator, use --format csv --separator CHAR.",
            "BadInput");
    }

    /// <summary>Applies <c>--columns</c>. A first row that repeats these names is a header after all.</summary>
    private (List<string> Columns, bool IsHeader) UseColumns(List<string> columns, List<string> cells, CsvReader table)
    {
        if (table.FieldCount < columns.Count || cells.Count > columns.Count)
        {
            throw new CliException(
                ExitCode.Failed,
                $"--columns has {columns.Count} names, but {_name}:{table.LineNumber} has {table.FieldCount} with the separator "
                + $"{DisplaySeparator(table)}.",
                "Name every column, and omit the unwanted ones with --ignore. For another separator, use --separator.",
                "BadInput");
        }

        Check(columns, table.LineNumber);
        return (columns, cells.Select(RecordFields.Plain).SequenceEqual(columns.Select(RecordFields.Plain)));
    }

    /// <summary>A number that is meant as a column's position can equal a cell of the first record, which would then be lost.</summary>
    private void RejectRecordAsHeader(List<string> names, long line)
    {
        var keyNames = _rules.Options.KeyTemplate?.FieldNames ?? [_rules.KeyName ?? "key"];
        if (_rules.Options.HasHeader || !keyNames.All(name => uint.TryParse(name, out var position) && position <= names.Count))
            return;

        throw new CliException(
            ExitCode.Failed,
            $"{_name}:{line} has a cell \"{keyNames[0]}\", but may be a record instead of a header. Columns are selected by name.",
            "If it is a record, name the columns, as in --columns id,name --key id. If it is a header, add --header.",
            "Ambiguous");
    }

    private void Check(List<string> names, long line)
    {
        try
        {
            _rules.Check([.. names.Where(name => name.Length > 0)]);
        }
        catch (FormatException exception)
        {
            throw new CliException(ExitCode.Failed, $"{_name}:{line}: {exception.Message}", error: "BadInput");
        }
    }

    private ImportRecord Parse(CsvReader table, List<string> columns)
    {
        if (_lastError is { Error.Length: > 0 } last && last.Line == table.LineNumber)
            throw new FormatException(last.Error + (NeedsBackslashEscapes(table) ? "; import again with --backslash-escapes" : ""));
        if (table.FieldCount < columns.Count)
            throw new FormatException($"the row has {table.FieldCount} of {columns.Count} columns; check whether the file is truncated");
        var fields = new List<Field>(columns.Count);
        for (var column = 0; column < table.FieldCount; column++)
        {
            var raw = table.GetSpan(column);
            var cell = _rules.Options.HasBackslashEscapes ? BackslashEscapeStream.Unescape(raw) : raw.ToArray();
            if (column >= columns.Count || columns[column].Length == 0)
            {
                if (cell.Length > 0)
                    throw new FormatException($"column {column + 1} has no header; quote fields that contain the separator");
                continue;
            }

            if (!Utf8.IsValid(cell))
                throw new FormatException("the row is not UTF-8; specify its encoding, such as --encoding windows-1252");
            fields.Add(new Field(columns[column], FieldType.Text, IsExported(columns) ? FormulaGuard.Remove(cell) : cell));
        }

        return _rules.ToRecord(fields);
    }

    /// <summary>True for a row that contains only separators and unquoted whitespace.</summary>
    private static bool IsBlank(CsvReader table) => table.RawRecord.IndexOfAnyExcept([.. " \t"u8, (byte)table.Separator]) < 0;

    private static bool IsExported(List<string> columns) => columns.SequenceEqual(CsvRowWriter.Columns);

    private bool NeedsBackslashEscapes(CsvReader table) => !_rules.Options.HasBackslashEscapes && table.RawRecord.IndexOf("\\\""u8) >= 0;

    private bool IsPaddedHeader(CsvReader table)
    {
        var names = Enumerable.Range(0, table.FieldCount).Select(column => table.GetString(column)).ToList();
        return names is [_, [' ', ..], ..] && names.Skip(1).All(name => name is "" or [' ', ..])
            && _rules.HasKey(names.Select(name => name.Trim(' ', '"')));
    }

    private string DisplaySeparator(CsvReader table) => KvJson.Display(_layout.Separator ?? [(byte)table.Separator]);
}
