using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the entries of rows that bypass the commit log, for <see cref="KeyIndex.AddBulk"/>. Not thread-safe.</summary>
internal sealed class BulkKeys
{
    /// <summary>The index sorts each batch, so a larger one is inserted faster. It also blocks the index for longer.</summary>
    private const int BatchBytes = 3 * KeyBacklog.BatchBytes;

    private readonly List<KeyChanges> _batches = [];
    private readonly FieldChanges _fields = new();

    /// <summary>The field indexes whose entries are collected too.</summary>
    public ImmutableArray<FieldIndex> Indexes
    {
        get => _fields.Indexes;
        init => _fields.Indexes = value;
    }

    /// <summary>The size of the collected entries.</summary>
    public long ByteSize { get; private set; }

    /// <summary>The lowest and highest token of the keys; null if there are none.</summary>
    public TokenRange? Tokens { get; private set; }

    /// <summary>The keys as encoded <see cref="KeyChanges"/>, divided into batches that are committed separately.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Batches => _batches.Select(batch => batch.Encoded);

    public IEnumerable<ReadOnlyMemory<byte>> Keys =>
        Batches.SelectMany(KeyChanges.Read).Where(change => change.Index == KeyChange.KeyOrder).Select(change => change.Key);

    /// <summary>Adds the entries of a row that is not a tombstone.</summary>
    public void Add(ReadOnlySpan<byte> rowKey, KeyLifetime lifetime, ReadOnlySpan<byte> record = default)
    {
        if (_batches is not [.., { Encoded.Length: < BatchBytes }]) _batches.Add(new KeyChanges());
        _batches[^1].Add(rowKey[RowKey.TokenBytes..], lifetime);
        var fieldsFrom = _batches[^1].Encoded.Length;
        _fields.Add(_batches[^1], rowKey[RowKey.TokenBytes..], before: [], record);
        ByteSize += rowKey.Length - RowKey.TokenBytes + _batches[^1].Encoded.Length - fieldsFrom;
        var token = RowKey.TokenOf(rowKey);
        var (first, last) = Tokens ?? new TokenRange(token, token);
        Tokens = new TokenRange(new Token(Math.Min(first.Value, token.Value)), new Token(Math.Max(last.Value, token.Value)));
    }
}
