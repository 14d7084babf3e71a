using System.Globalization;
using System.Text;
using System.Text.Unicode;
using CsvHelper;

namespace AkkaKv.Cli;

/// <summary>Writes CSV with a header, including the content type and expiration time.</summary>
internal sealed class CsvRowWriter : RowWriter
{
    public static readonly string[] Columns = ["key", "value", "contentType", "expiresAt"];

    private readonly CsvWriter _table;
    private readonly char _separator;
    private bool _hasHeader;

    public CsvRowWriter(Stream stream, RecordFormat format, bool takeFirst)
        : base(takeFirst)
    {
        _separator = format.Separator?[0] ?? ',';
        // Some programs trim unquoted cells.
        var options = new CsvWriterOptions
        {
            Separator = _separator,
            NewLine = "\n",
            Quoting = CsvQuoting.WhenNeededOrWhitespace,
        };
        _table = CsvWriter.Create(stream, options, leaveOpen: true);
    }

    public override void Complete()
    {
        base.Complete();
        if (!_hasHeader) WriteHeader(isMarked: false);
        _table.Dispose();
    }

    protected override void WriteRow(KvRow row, ExportMark mark)
    {
        var (value, _, contentType, expiresAt) = OnlyVersion(row);
        if (!Utf8.IsValid(row.Key) || !Utf8.IsValid(value))
            throw Reject(row, "or its value is binary, and CSV supports only text", "Use --format json.");
        if (!_hasHeader) WriteHeader(isMarked: mark == ExportMark.First);

        // Quoting the last cell marks the very end of the file. But some databases read "" as text, and only an empty cell as null.
        var key = FormulaGuard.Add(row.Key, _separator);
        var marksKey = mark == ExportMark.Last && expiresAt is null && ExportMarks.IsNeverQuoted(key, _separator);
        WriteCell(Encoding.UTF8.GetString(key), isQuoted: marksKey);
        _table.WriteField(FormulaGuard.Add(value!, _separator));
        _table.WriteField(FormulaGuard.Add(Encoding.UTF8.GetBytes(contentType ?? ""), _separator));
        WriteCell(expiresAt?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture) ?? "", isQuoted: mark == ExportMark.Last && !marksKey);
        _table.EndRecord();
    }

    private void WriteHeader(bool isMarked)
    {
        foreach (var column in Columns) WriteCell(column, isQuoted: isMarked && column == Columns[^1]);
        _table.EndRecord();
        _hasHeader = true;
    }

    private void WriteCell(string text, bool isQuoted) =>
        _table.WriteField(text, isQuoted ? CsvQuoting.Always : CsvQuoting.WhenNeededOrWhitespace);
}
