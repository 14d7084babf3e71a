using System.Globalization;
using System.Text.Unicode;
using CsvHelper;

namespace AkkaKv.Cli;

/// <summary>Writes CSV with a header, including the content type and expiration time.</summary>
internal sealed class CsvRowWriter : RowWriter
{
    public static readonly string[] Columns = ["key", "value", "contentType", "expiresAt"];

    private readonly CsvWriter _table;
    private readonly char _separator;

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
        _table.WriteHeader(Columns);
    }

    public override void Complete() => _table.Dispose();

    protected override void WriteRow(KvRow row)
    {
        var (value, _, contentType, expiresAt) = OnlyVersion(row);
        if (!Utf8.IsValid(row.Key) || !Utf8.IsValid(value))
            throw Reject(row, "or its value is binary, and CSV supports only text", "Use --format json.");
        _table.WriteField(FormulaGuard.Add(row.Key, _separator));
        _table.WriteField(FormulaGuard.Add(value!, _separator));
        _table.WriteField(FormulaGuard.Add(System.Text.Encoding.UTF8.GetBytes(contentType ?? ""), _separator));
        _table.WriteField(expiresAt is { } end ? end.UtcDateTime.ToString("O", CultureInfo.InvariantCulture) : "");
        _table.EndRecord();
    }
}
