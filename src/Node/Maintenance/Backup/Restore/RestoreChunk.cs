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

    /// <summary>The rows to write, in ascending order, without the pages and anchors of collections.</summary>
    public List<ReplicaRow> Rows { get; } = [];

    /// <summary>The rows to bulk load, in ascending order.</summary>
    public List<(int Partition, List<ReplicaRow> Rows)> Partitions { get; } = [];

    /// <summary>The values of strong keys, which the owners must agree on like any other write.</summary>
    public List<Put> StrongWrites { get; } = [];

    /// <summary>The <see cref="Rows"/> that hold a Redis collection.</summary>
    public List<ReplicaRow> Collections { get; } = [];

    /// <summary>An ordinary key whose row is the head of a collection with pages; null if there is none.</summary>
    /// <remarks>The chunk must then not be written, because a bulk load would keep the ID under which the cluster may have pages.</remarks>
    public ReadOnlyMemory<byte>? OrdinaryPagedKey { get; private set; }

    /// <summary>The number of collections that are skipped because the backup has no pages of their own.</summary>
    public int Damaged { get; private set; }

    /// <summary>The number of keys that are skipped because all of their values have expired.</summary>
    public int Expired { get; private set; }

    /// <summary>The number of held locks, which are skipped.</summary>
    public int Locks { get; private set; }

    /// <summary>Parses backup entries. The result shares their memory.</summary>
    /// <param name="entries">Encoded entries in ascending order.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="prefix">Keys without this prefix are ignored. The client selects the pages of collections.</param>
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
                if (row.Key.Span.StartsWith(prefix) && !ReservedKeys.IsInternal(row.Key.Span))
                    chunk.Add(new ReplicaRow(rowKey, row.Record), ring, now);
                else if (CollectionKeys.Contains(row.Key.Span) && RecordCodec.Decode(row.Record).Versions is [{ IsTombstone: false } page])
                    chunk.StrongWrites.Add(PutOf(row.Key.ToArray(), page, now));
            }
        }

        return chunk;
    }

    /// <summary>The chunk without some of its <see cref="Rows"/>.</summary>
    public RestoreChunk Without(IEnumerable<ReplicaRow> rows, Ring ring, long now)
    {
        var rest = new RestoreChunk { Expired = Expired, Locks = Locks, Damaged = Damaged };
        rest.StrongWrites.AddRange(StrongWrites.Where(put => CollectionKeys.Contains(put.Key.Span)));
        foreach (var row in Rows.Except(rows)) rest.Add(row, ring, now);
        return rest;
    }

    /// <summary>The failure of the first strong write that exceeds the limit, even before the ring has the backup's rules.</summary>
    /// <remarks>Sets and maps are exempt, because a merge can take them past the limit.</remarks>
    public ValueTooLarge? OversizedStrongValue(Ring ring, int limitBytes) => Rows
        .Where(row => row.Record.Length > limitBytes)
        .Where(row => RegisterCodec.IsRegister(row.Record) || ring.Conflicts.IsStrong(RowKey.KeyOf(row.RowKey).Span))
        .Select(row => RecordCodec.Decode(row.Record).Versions)
        .Select(versions => versions is [var only] && !MergeableVersions.IsMergeable(only) ? only.Value.Length : 0)
        .Where(bytes => bytes > limitBytes)
        .Select(bytes => new ValueTooLarge(bytes, limitBytes))
        .FirstOrDefault();

    private void Add(ReplicaRow row, Ring ring, long now)
    {
        var (key, record) = (RowKey.KeyOf(row.RowKey), row.Record);
        var buffer = default(PlainRecord.EntryBuffer);
        if (!ring.Conflicts.IsStrong(key.Span) && PlainRecord.TryRead(record.Span, buffer, out var plain)
            && !CollectionTypes.IsReservedUtf8(plain.ContentType))
        {
            if (plain.IsTombstone || plain.ExpiresAtUnixMilliseconds <= now) Expired++;
            else AddRow(row, ring);
            return;
        }

        var decoded = RecordCodec.Decode(record);
        if (RegisterCodec.IsRegister(record) && RegisterCodec.Decode(record).Register.Lease is not null) Locks++;
        else if (decoded.IsGone(expiredBy: now)) Expired++;
        else if (decoded.Versions.Any(RestoredCollections.HasForeignPages)) AddWithoutForeignHeads(row, decoded, ring, now);
        else AddValue(row, decoded, ring, now);
    }

    private void AddWithoutForeignHeads(ReplicaRow row, Record record, Ring ring, long now)
    {
        Damaged++;
        var others = record.Versions.Where(version => !RestoredCollections.HasForeignPages(version)).ToList();
        if (others.Count > 0) Add(row with { Record = RecordCodec.Encode(new Record(record.Vector, others)) }, ring, now);
    }

    private void AddValue(ReplicaRow row, Record record, Ring ring, long now)
    {
        var key = RowKey.KeyOf(row.RowKey);
        if (record.Versions.Any(version => CollectionTypes.IsReserved(version.ContentType))) Collections.Add(row);
        if (ring.Conflicts.IsStrong(key.Span) && record.Versions is [var only])
        {
            AddStrong(row, PutOf(key, only, now));
            return;
        }

        if (record.Versions.Any(RestoredCollections.HasPages)) OrdinaryPagedKey = key;
        // A strong key with siblings inherits them from an ordinary record, as it did when it became strong.
        AddRow(row, ring);
    }

    private void AddRow(ReplicaRow row, Ring ring)
    {
        var partition = ring.PartitionOf(RowKey.TokenOf(row.RowKey.Span));
        if (Partitions.Count == 0 || Partitions[^1].Partition != partition) Partitions.Add((partition, []));
        Partitions[^1].Rows.Add(row);
        Rows.Add(row);
    }

    private void AddStrong(ReplicaRow row, Put put)
    {
        StrongWrites.Add(put);
        Rows.Add(row);
    }

    /// <summary>Copies the value, because a write that has timed out can outlive the request's buffer.</summary>
    private static Put PutOf(ReadOnlyMemory<byte> key, Sibling version, long now) => new(key, version.Value.ToArray())
    {
        IsFromNode = CollectionKeys.Contains(key.Span) || CollectionTypes.IsReserved(version.ContentType)
            || MergeableVersions.IsMergeable(version),
        ContentType = version.ContentType,
        ExpiresAtUnixMilliseconds = version.ExpiresAtUnixMilliseconds,
        TimeToLive = version.ExpiresAtUnixMilliseconds is { } end
            ? TimeSpan.FromMilliseconds(Math.Min(end - now, MaximumTimeToLiveMilliseconds))
            : null,
    };
}
