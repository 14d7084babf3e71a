using System.Text;

namespace AkkaKv.Protocol.Tests;

/// <summary>One replica's record of a key, with the steps of the write path that concern counters, sets and maps.</summary>
internal sealed class MergeableReplica(ulong id)
{
    public const long StartMilliseconds = 1_800_000_000_000;

    public static ReadOnlyMemory<byte> Key { get; } = "key"u8.ToArray();

    public VersionActor Actor { get; set; } = new(new ReplicaId(id), 1);

    public Record? Record { get; set; }

    /// <summary>Unix time in milliseconds.</summary>
    public long Now { get; set; } = StartMilliseconds;

    public bool IsSettled { get; set; } = true;

    public int ValueBytesLimit { get; set; } = 1024 * 1024;

    public int Evictions { get; private set; }

    public int StateBytes => Record!.Siblings.Single().Value.Length;

    /// <summary>What a get returns; null if the key has no value.</summary>
    public string? Json => JsonOf(Record, Now);

    private VersionVector Vector => Record?.Vector ?? VersionVector.Empty;

    private Dot NextDot => new(Actor, Vector.CounterOf(Actor) + 1);

    private HybridTimestamp NextTimestamp => new(Math.Max(HybridTimestamp.Of(Now).Value, (Record?.LatestTimestamp.Value ?? 0) + 1));

    public static string? JsonOf(Record? record, long now) =>
        record is null || record.IsDeletedAt(DateTimeOffset.FromUnixTimeMilliseconds(now))
            ? null
            : Encoding.UTF8.GetString(Assert.Single(record.Versions).Value.Span);

    /// <summary>Applies an update, under a new write ID unless it has one. Returns the failure, if any.</summary>
    public RequestFailure? Update(MergeableUpdate update, VersionVector? context = null)
    {
        var write = new MergeableWrite
        {
            Update = update with { WriteId = update.WriteId ?? NewId() },
            Dot = NextDot,
            Timestamp = NextTimestamp,
            Now = Now,
            Context = context,
            IsSettled = IsSettled,
            ValueBytesLimit = ValueBytesLimit,
        };
        var outcome = write.Apply(Record);
        if (outcome.Failure is not null) return outcome.Failure;

        Evictions += outcome.Evictions;
        Write(Vector, NewVersion() with
        {
            WriteId = write.Update.WriteId!.Value.AsFirst(),
            ContentType = update.Type.ContentType(),
            Value = outcome.State,
            ExpiresAtUnixMilliseconds = outcome.ExpiresAtUnixMilliseconds,
        });
        return null;
    }

    public void Put(string value, string contentType) =>
        Write(Vector, NewVersion() with { Value = Encoding.UTF8.GetBytes(value), ContentType = contentType });

    public void Delete(VersionVector? context = null) => Write(context ?? Vector, NewVersion() with { IsTombstone = true });

    public void Receive(Record? other)
    {
        if (other is not null) Record = Record is null ? other : Record.Merge(Record, other);
    }

    public void BeginEpoch() => Actor = Actor with { Epoch = Actor.Epoch + 1 };

    private WriteId NewId() => new(new Guid((int)Actor.Replica.Value, (short)Actor.Epoch, 0, new byte[8]), NextTimestamp.Value);

    private Sibling NewVersion() => new() { Dot = NextDot, WriteId = NewId(), Timestamp = NextTimestamp };

    private void Write(VersionVector past, Sibling version)
    {
        var written = Record.Supersede(Record, past, ownDot: default, version);
        if (Record is not null && version.IsTombstone) written = UpdateMarks.Add(Record, written);
        Record = RecordCodec.Decode(RecordCodec.Encode(written));
    }
}
