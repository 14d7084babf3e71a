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

    public bool KeepsHistory { get; set; } = true;

    public int ValueBytesLimit { get; set; } = 1024 * 1024;

    public int Evictions { get; private set; }

    public MergeableState State => MergeableVersions.Merge(Record!).Single().State!;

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
            KeepsHistory = KeepsHistory,
            ForgottenUpTo = UpdateHistory.ForgottenIn(Record, update.Type, Now),
        };
        var outcome = write.Apply(Record);
        if (outcome.Failure is not null) return outcome.Failure;

        Evictions += outcome.Evictions;
        var version = NewVersion() with { WriteId = write.Update.WriteId!.Value.AsFirst(), ContentType = update.Type.ContentType() };
        Write(Vector, outcome.ApplyTo(version));
        return null;
    }

    /// <summary>The ID of a write that a client begins now.</summary>
    public WriteId IdOfClient(int client) => new(new Guid(0, 0, 0, [(byte)client, 1, 1, 1, 1, 1, 1, 1]), HybridTimestamp.Of(Now).Value);

    /// <summary>Applies a retry of an update. Returns the failure, if any.</summary>
    public RequestFailure? Retry(MergeableUpdate update) => Update(update with { WriteId = update.WriteId!.Value.AsRetry() });

    public void Put(string value, string contentType) =>
        Write(Vector, NewVersion() with { Value = Encoding.UTF8.GetBytes(value), ContentType = contentType });

    public void Delete(VersionVector? context = null)
    {
        var tombstone = NewVersion() with { IsTombstone = true };
        var before = Record;
        Write(context ?? Vector, before is null ? tombstone : UpdateHistory.Keep(tombstone, before, context ?? Vector, Now));
        if (before is not null) Record = UpdateMarks.Add(before, Record!);
    }

    public void Receive(Record? other)
    {
        if (other is not null) Record = Record is null ? other : Record.Merge(Record, other);
    }

    public void BeginEpoch() => Actor = Actor with { Epoch = Actor.Epoch + 1 };

    private WriteId NewId() => new(new Guid((int)Actor.Replica.Value, (short)Actor.Epoch, 0, new byte[8]), NextTimestamp.Value);

    private Sibling NewVersion() => new() { Dot = NextDot, WriteId = NewId(), Timestamp = NextTimestamp };

    private void Write(VersionVector past, Sibling version) =>
        Record = RecordCodec.Decode(RecordCodec.Encode(Record.Supersede(Record, past, ownDot: default, version)));
}
