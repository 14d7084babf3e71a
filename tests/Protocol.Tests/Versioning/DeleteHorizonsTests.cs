using CsCheck;
using static AkkaKv.Protocol.Tests.Versions;

namespace AkkaKv.Protocol.Tests;

public sealed class DeleteHorizonsTests
{
    private const int Replicas = 3;

    /// <summary>Each step is a put, a delete or a merge at one replica. Few write IDs make some steps attempts of the same write.</summary>
    private static readonly Gen<Step[]> Histories = Gen.Select(
        Gen.Int[0, Replicas - 1], Gen.Int[0, Replicas + 1], Gen.ULong[1, 6], Gen.Bool,
        (replica, action, write, isRetry) => new Step(replica, action, new WriteId(SomeClient, write, isRetry))).Array[1, 20];

    [Fact]
    public void Merging_should_not_depend_on_the_order() => Histories.Sample(steps =>
    {
        var records = Run(steps);
        var forward = Record.Merge(Record.Merge(records[0], records[1]), records[2]);
        var backward = Record.Merge(records[2], Record.Merge(records[1], records[0]));
        var rotated = Record.Merge(records[0], Record.Merge(records[2], records[1]));

        Assert.Equal(forward.Siblings.AsEnumerable(), backward.Siblings);
        Assert.Equal(HorizonsOf(forward), HorizonsOf(backward));
        Assert.Equal(HorizonsOf(forward), HorizonsOf(rotated));
        Assert.Equal(forward, Record.Merge(forward, records[1]));
        Assert.Equal(forward, RecordCodec.Decode(RecordCodec.Encode(forward)));
    });

    [Fact]
    public void Pruning_should_not_change_what_readers_see() => Histories.Sample(steps =>
    {
        var record = Run(steps).Aggregate(Record.Merge);

        Assert.NotEmpty(record.Versions);
        Assert.Equal(record.Versions.AsEnumerable(), record.WithoutForgettableCopies().Versions);
    });

    [Fact]
    public void Horizon_should_not_hide_a_restored_version()
    {
        var restored = Of(new Dot(new VersionActor(VersionActor.Restore, 1), 1), new WriteId(OtherClient, 1), "restored");
        var tombstone = Of(Dot(Sx, 1), new WriteId(SomeClient, 1), "", isTombstone: true);
        var deleted = DeleteHorizons.Add(Record.Write(null, VersionVector.Empty, tombstone), tombstone, unixMilliseconds: 1L << 45);

        Assert.Equal(2, Record.Merge(deleted, Record.Write(null, VersionVector.Empty, restored)).Versions.Length);
    }

    private static List<SupersededRetry> HorizonsOf(Record record) => [.. record.SupersededCopies.Where(entry => entry.IsDeleteHorizon)];

    private static Record[] Run(Step[] steps)
    {
        var first = Record.Write(null, VersionVector.Empty, Of(Dot(Sx, 1), new WriteId(OtherClient, 1), "first"));
        var records = Enumerable.Repeat(first, Replicas).ToArray();
        foreach (var (index, step) in steps.Index())
        {
            var held = records[step.Replica];
            records[step.Replica] = step.Action < Replicas ? Record.Merge(held, records[step.Action]) : Write(held, step, 10 * (index + 1));
        }

        return records;
    }

    private static Record Write(Record held, Step step, long now)
    {
        var actor = new VersionActor(new ReplicaId(100 + (ulong)step.Replica), 1);
        var isDelete = step.Id.Number % 2 == 0;
        var dot = new Dot(actor, held.Vector.CounterOf(actor) + 1);
        var version = Of(dot, step.Id, isDelete ? "" : "value", isTombstone: isDelete) with { Timestamp = HybridTimestamp.Of(now) };
        if (held.Knows(version)) return held;
        var written = Record.Write(held, held.Vector, version);
        return isDelete ? DeleteHorizons.Add(written, version, now - 1) : written;
    }

    private sealed record Step(int Replica, int Action, WriteId Id);
}
