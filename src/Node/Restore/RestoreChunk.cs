using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rows of one request of a restore, sorted by how they are written. Pure.</summary>
internal sealed class RestoreChunk
{
    /// <summary>The longest time to live that a write accepts. The exact expiry time is sent as well.</summary>
    private static readonly long MaximumTimeToLiveMilliseconds = (long)RequestLimits.MaximumTimeToLive.TotalMilliseconds;

    private RestoreChunk()
    {
    }

    /// <summary>The rows to bulk load, in ascending order.</summary>
    public List<(int Partition, List<ReplicaRow> Rows)> Partitions { get; } = [];

    /// <summary>The values of strong keys, which the owners must agree on like any other write.</summary>
    public List<Put> StrongWrites { get; } = [];

    /// <summary>The number of keys to write.</summary>
    public int Keys => Partitions.Sum(partition => partition.Rows.Count) + StrongWrites.Count;

    /// <summary>The number of keys that are skipped because all of their values have expired.</summary>
    public int Expired { get; private set; }

    /// <summary>The number of held locks, which are skipped.</summary>
    public int Locks { get; private set; }

    /// <summary>Parses backup entries. The result shares their memory.</summary>
    /// <param name="entries">Encoded entries in ascending order.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="prefix">Keys without this prefix are ignored.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <exception cref="InvalidDataException">An entry or a record is malformed.</exception>
    public static RestoreChunk Parse(ReadOnlyMemory<byte> entries, Ring ring, ReadOnlySpan<byte> prefix, long now)
    {
        var chunk = new RestoreChunk();
        byte[] previous = [];
        while (!entries.IsEmpty)
        {
            foreach (var row in BackupEntry.Read(ref entries).Rows)
            {
                var rowKey = RowKey.Of(row.Key.Span);
                if (KeyBounds.Compare(rowKey, previous) <= 0) throw new InvalidDataException("the rows are not in token order");
                previous = rowKey;
                if (row.Key.Span.StartsWith(prefix) && !ReservedKeys.IsInternal(row.Key.Span)) chunk.Add(rowKey, row.Record, ring, now);
            }
        }

        return chunk;
    }

    private void Add(byte[] rowKey, ReadOnlyMemory<byte> record, Ring ring, long now)
    {
        var key = RowKey.KeyOf(rowKey);
        var buffer = default(PlainRecord.EntryBuffer);
        if (!ring.Conflicts.IsStrong(key.Span) && PlainRecord.TryRead(record.Span, buffer, out var plain))
        {
            if (plain.IsTombstone || plain.ExpiresAtUnixMilliseconds <= now) Expired++;
            else AddRow(rowKey, record, ring);
            return;
        }

        var decoded = RecordCodec.Decode(record);
        if (RegisterCodec.IsRegister(record) && RegisterCodec.Decode(record).Register.Lease is not null) Locks++;
        else if (decoded.IsGone(expiredBy: now)) Expired++;
        else if (ring.Conflicts.IsStrong(key.Span) && decoded.Versions is [var only]) StrongWrites.Add(PutOf(key, only, now));
        // A strong key with siblings inherits them from an ordinary record, as it did when it became strong.
        else AddRow(rowKey, record, ring);
    }

    private void AddRow(byte[] rowKey, ReadOnlyMemory<byte> record, Ring ring)
    {
        var partition = ring.PartitionOf(RowKey.TokenOf(rowKey));
        if (Partitions.Count == 0 || Partitions[^1].Partition != partition) Partitions.Add((partition, []));
        Partitions[^1].Rows.Add(new ReplicaRow(rowKey, record));
    }

    /// <summary>Copies the value, because a write that has timed out can outlive the request's buffer.</summary>
    private static Put PutOf(ReadOnlyMemory<byte> key, Sibling version, long now) => new(key, version.Value.ToArray())
    {
        ContentType = version.ContentType,
        ExpiresAtUnixMilliseconds = version.ExpiresAtUnixMilliseconds,
        TimeToLive = version.ExpiresAtUnixMilliseconds is { } end
            ? TimeSpan.FromMilliseconds(Math.Min(end - now, MaximumTimeToLiveMilliseconds))
            : null,
    };
}
