using System.Buffers;

namespace AkkaKv.Cli;

/// <summary>Writes lines of key, separator and value, byte for byte.</summary>
internal sealed class PlainRowWriter : RowWriter
{
    private const string LossAdvice = $"Use --format json to keep it, or {AllowLossOption.Name} to omit it.";
    private const string LostReturns = "All values end in a carriage return, which import treats as a line ending.";

    private readonly Stream _stream;
    private readonly RecordFormat _format;
    private readonly byte[] _separator;

    /// <summary>The start of the output, which import uses to detect the format.</summary>
    private readonly ArrayBufferWriter<byte> _head = new();

    private bool _hasByteOrderMark;
    private bool _hasBinaryKey;
    private long _expiries;
    private long _contentTypes;

    public PlainRowWriter(Stream stream, RecordFormat format, bool takeFirst)
        : base(takeFirst)
    {
        _stream = stream;
        _format = format;
        _separator = format.SeparatorBytes;
    }

    /// <summary>True to write the <see cref="ExportMarks"/>. They are blank lines, which a pipeline would take for records.</summary>
    public bool WritesMarks { get; init; }

    public override IEnumerable<string> Warnings
    {
        get
        {
            if (_expiries > 0)
            {
                yield return $"TSV omits the expiration time of {_expiries:N0} of {Rows:N0} values, so they will not expire after an "
                    + "import. Use --format json to keep it.";
            }

            if (_contentTypes > 0)
                yield return $"TSV omits the content type of {_contentTypes:N0} of {Rows:N0} values. Use --format json to keep it.";
            if (_format.Separator is null or "\t" && (_hasBinaryKey || !IsPlain(null)))
                yield return "The lines could be mistaken for another format; import them with --format tsv.";
            if (!IsPlain(_format))
                yield return $"{LostReturns} Use --format json to keep it.";
        }
    }

    public override void Complete()
    {
        base.Complete();
        if (!AllowsLoss && !IsPlain(_format)) throw new CliException(ExitCode.Failed, LostReturns, LossAdvice, "NotExportable");
    }

    protected override void WriteRow(KvRow row, ExportMark mark)
    {
        var (value, _, contentType, expiresAt) = OnlyVersion(row);
        byte[] line = [.. row.Key, .. _separator, .. value!, (byte)'\n'];
        if (line.AsSpan().IndexOf(_separator) < row.Key.Length || row.Key.Contains((byte)'\n'))
            throw Reject(row, "contains the separator or a line feed", "Use a different --separator, or --format json.");
        if (value.Contains((byte)'\n'))
            throw Reject(row, "has a value with a line feed, which TSV does not support", "Use --format json or csv.");
        if (expiresAt is not null && !AllowsLoss) throw Reject(row, "has an expiration time, which TSV does not support", LossAdvice);
        if (!IsPlainText(contentType) && !AllowsLoss) throw Reject(row, "has a content type, which TSV does not support", LossAdvice);
        _expiries += expiresAt is null ? 0 : 1;
        _contentTypes += IsPlainText(contentType) ? 0 : 1;
        _hasBinaryKey |= BinaryData.IsIn(row.Key);

        // Prevent import from mistaking the first key for a byte order mark or a compression header.
        if (_head.WrittenCount == 0 && InputText.IsEncoded(line))
        {
            _stream.Write("\uFEFF"u8);
            _hasByteOrderMark = true;
        }

        if (WritesMarks && mark == ExportMark.First) WriteLine([.. ExportMarks.SpacesOf(mark), (byte)'\n']);
        WriteLine(line);
        if (WritesMarks && mark == ExportMark.Last) WriteLine([.. ExportMarks.SpacesOf(mark), (byte)'\n']);
    }

    /// <summary>True for the types that say no more than a line of text does.</summary>
    private static bool IsPlainText(string? contentType) =>
        contentType?.ToLowerInvariant() is null or "text/plain" or "text/plain; charset=utf-8" or "text/plain;charset=utf-8";

    private void WriteLine(byte[] line)
    {
        _stream.Write(line);
        if (_head.WrittenCount < HeadStream.LimitBytes)
            _head.Write(line);
    }

    /// <summary>True if import would read the output back unchanged.</summary>
    private bool IsPlain(RecordFormat? format)
    {
        try
        {
            var isWhole = _head.WrittenCount <= HeadStream.LimitBytes;
            var head = isWhole ? _head.WrittenSpan : _head.WrittenSpan[..HeadStream.LimitBytes];
            var layout = FileLayout.Of(head, isWhole, "", format, new RecordFields(TimeProvider.System) { MatchesNamesLoosely = true });
            return (_hasByteOrderMark || format is not null || !InputText.IsEncoded(head))
                && layout is { Kind: RecordLayout.PlainLines, EndsInReturns: false };
        }
        catch (CliException)
        {
            return false;
        }
    }
}
