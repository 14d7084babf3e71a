using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the keys of rows that bypass the commit log, for <see cref="KeyIndex.AddBulk"/>. Not thread-safe.</summary>
internal sealed class BulkKeys
{
    private readonly List<KeyChanges> _batches = [];

    /// <summary>The size of the collected keys.</summary>
    public long ByteSize { get; private set; }

    /// <summary>The lowest and highest token of the keys; null if there are none.</summary>
    public TokenRange? Tokens { get; private set; }

    /// <summary>The keys as encoded <see cref="KeyChanges"/>, divided into batches that are committed separately.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Batches => _batches.Select(batch => batch.Encoded);

    /// <summary>Adds a row's key, unless its record is a tombstone.</summary>
    public void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record)
    {
        if (!RecordOutline.Of(record.Span).IsIndexed) return;
        if (_batches is not [.., { Encoded.Length: < KeyBacklog.BatchBytes }]) _batches.Add(new KeyChanges());
        _batches[^1].Add(rowKey[RowKey.TokenBytes..], isAdded: true);
        ByteSize += rowKey.Length - RowKey.TokenBytes;
        var token = RowKey.TokenOf(rowKey);
        var (first, last) = Tokens ?? new TokenRange(token, token);
        Tokens = new TokenRange(new Token(Math.Min(first.Value, token.Value)), new Token(Math.Max(last.Value, token.Value)));
    }
}
