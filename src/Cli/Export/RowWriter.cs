namespace AkkaKv.Cli;

/// <summary>Writes rows in one of the formats that import reads.</summary>
internal abstract class RowWriter
{
    private readonly bool _takeFirst;

    /// <summary>The latest row. Its mark depends on whether another follows.</summary>
    private KvRow? _heldRow;
    private bool _hasWritten;

    /// <param name="takeFirst">True to write only the first sibling that is not a tombstone; false to write all.</param>
    protected RowWriter(bool takeFirst) => _takeFirst = takeFirst;

    public long Rows { get; private set; }

    /// <summary>True to omit what the format cannot hold, where a value remains. Otherwise, such a row is rejected.</summary>
    public bool AllowsLoss { get; set; }

    /// <summary>Warnings about data that the format omits.</summary>
    public virtual IEnumerable<string> Warnings => [];

    /// <param name="stream">The destination.</param>
    /// <param name="format">The format.</param>
    /// <param name="takeFirst">True to write only the first sibling that is not a tombstone.</param>
    /// <param name="isFile">True if the destination is a file, not a pipeline.</param>
    public static RowWriter Create(Stream stream, RecordFormat format, bool takeFirst, bool isFile = false) => format.Kind switch
    {
        FormatKind.Json => new JsonRowWriter(stream, takeFirst),
        FormatKind.Csv => new CsvRowWriter(stream, format, takeFirst),
        _ => new PlainRowWriter(stream, format, takeFirst) { WritesMarks = isFile && format.Separator is null or "\t" },
    };

    /// <exception cref="CliException">The format cannot hold the previous row.</exception>
    public void Write(KvRow row)
    {
        if (_heldRow is not null)
        {
            WriteRow(_heldRow, _hasWritten ? ExportMark.None : ExportMark.First);
            _hasWritten = true;
        }

        _heldRow = _takeFirst ? TakeFirst(row) : row;
        if (!row.IsContinuation) Rows++;
    }

    /// <summary>Writes the last row. A single row needs no marks, because there is no place between records to cut it.</summary>
    /// <exception cref="CliException">The format cannot hold the row.</exception>
    public virtual void Complete()
    {
        if (_heldRow is not null) WriteRow(_heldRow, _hasWritten ? ExportMark.Last : ExportMark.None);
    }

    protected abstract void WriteRow(KvRow row, ExportMark mark);

    /// <summary>The only version of a row.</summary>
    /// <exception cref="CliException">The row has siblings.</exception>
    protected static KvVersion OnlyVersion(KvRow row)
    {
        const string NextStep = "Use --format json to export all siblings, or --siblings first to export one.";
        return row.HasSiblings
            ? throw Reject(row, "has siblings, but this format supports only one value per key", NextStep, ExitCode.Siblings)
            : row.Versions[0];
    }

    protected static CliException Reject(KvRow row, string why, string nextStep, ExitCode exitCode = ExitCode.Failed) =>
        new(exitCode, $"The key {KvJson.Display(row.Key)} {why}.", nextStep, "NotExportable");

    private static KvRow TakeFirst(KvRow row) =>
        row with { Versions = [row.Versions.FirstOrDefault(version => version.Value is not null) ?? row.Versions[0]] };

    private sealed class JsonRowWriter(Stream stream, bool takeFirst) : RowWriter(takeFirst)
    {
        protected override void WriteRow(KvRow row, ExportMark mark)
        {
            KvJson.Write(stream, json =>
            {
                json.WriteStartObject();
                row.WriteFields(json);
                if (mark != ExportMark.None)
                {
                    json.Flush();
                    stream.Write(ExportMarks.SpacesOf(mark));
                }

                json.WriteEndObject();
            });
            stream.WriteByte((byte)'\n');
        }
    }
}
