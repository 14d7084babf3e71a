using System.Text.Json.Serialization;

namespace AkkaKv.Cli;

/// <summary>The input of an import: a file, a query result or a Redis server. It is read once, in order and in bounded memory.</summary>
internal interface IRecordSource : IAsyncDisposable
{
    /// <summary>The fraction that has been read, from 0 to 1, or null if the source's length is unknown.</summary>
    double? Progress { get; }

    /// <summary>True if the source prints every failure itself, through <see cref="SourceItem.OnFailure"/>.</summary>
    bool ReportsFailures => false;

    /// <summary>True if a repeated key is a newer state of the same key, and not another record.</summary>
    bool HasUniqueKeys => false;

    /// <summary>Formats a record's location for messages, such as <c>people.csv:3</c>.</summary>
    string PlaceOf(long line);

    /// <summary>Converts a line that has been read to a file and a line in it. The file is null unless there are several.</summary>
    (string? File, long Line) Locate(long line) => (null, line);

    /// <exception cref="CliException">The source, or the rest of it, cannot be read.</exception>
    IAsyncEnumerable<SourceItem> ReadAsync(CancellationToken cancellationToken);
}

/// <summary>An unparsed record or a blank line. It is valid until the next item is read.</summary>
/// <param name="Line">The one-based line or row at which the item starts.</param>
/// <param name="End">The position after the item.</param>
/// <param name="Parse">Returns the record or throws a <see cref="FormatException"/>. Null for a blank line.</param>
internal readonly record struct SourceItem(long Line, ImportPosition End, Func<ImportRecord>? Parse)
{
    /// <summary>Called with the reason, on any thread, if the record is invalid or cannot be written. It stays valid.</summary>
    public Action<string>? OnFailure { get; init; }

    /// <summary>True if the item's bytes in a file are not text.</summary>
    public bool HasBinaryData { get; init; }

    public ExportMark Mark { get; init; }
}

/// <param name="Row">The key and its values.</param>
/// <param name="Remark">A note for the user about how the record was interpreted, or null.</param>
internal sealed record ImportRecord(KvRow Row, string? Remark = null)
{
    /// <summary>What the source has and the row lacks, as a clause; null if nothing.</summary>
    public string? Loss { get; init; }
}

/// <summary>A position in a source. Everything before it has been imported.</summary>
/// <param name="Lines">The number of lines in a file, or rows of a query.</param>
/// <param name="Bytes">The offset in the file's uncompressed UTF-8 text; 0 for a query.</param>
/// <param name="Keys">A hash that detects a different order of a query's keys, or of several files; null for one file.</param>
internal readonly record struct ImportPosition(
    long Lines,
    long Bytes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ulong? Keys = null)
{
    /// <summary>True if this position is at or before the other.</summary>
    public bool IsUpTo(ImportPosition other) => Lines < other.Lines || (Lines == other.Lines && Bytes <= other.Bytes);
}
