using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class RecordClassifierTests
{
    private const long Now = 1_800_000_000_000;
    private const long Delay = 5000;

    private readonly ClockMonitor _clocks = new(new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(Now)))
    {
        ExpiryDelayMilliseconds = Delay,
    };

    private readonly RecordClassifier _classifier;

    public RecordClassifierTests()
    {
        _clocks.Use([new ReplicaId(1)]);
        _classifier = new RecordClassifier(_clocks);
    }

    [Fact]
    public void Classification_should_agree_with_purges_and_the_expiry_filter() => Seeded.Run(500, seed =>
    {
        var random = new Random(seed);
        var record = Enumerable.Range(1, random.Next(1, 4)).Select(writer => RandomRecord(random, (ulong)writer)).Aggregate(Record.Merge);
        var encoded = RecordCodec.Encode(record);

        var traits = _classifier.Classify("k"u8, encoded);

        var isExpired = traits.ExpiresAt > 0 && traits.ExpiresAt <= _classifier.ExpiredBefore;
        Assert.Equal(record.IsGone(expiredBy: null), traits.IsTombstone);
        Assert.Equal(record.IsGone(_clocks.DropsBefore), traits.IsTombstone || isExpired);
        if (!isExpired) return;
        var filtered = new ExpiryFilter(_clocks, NodeMeters.Unobserved).Filter("k"u8, encoded).ToArray();
        // Shorter length prefixes save up to two more bytes per sibling.
        Assert.InRange(encoded.Length - filtered.Length, traits.ExpiringBytes, traits.ExpiringBytes + 2 * record.Siblings.Length);
        Assert.Equal(0, _classifier.Classify("k"u8, filtered).ExpiringBytes);
    });

    [Fact]
    public void Nothing_should_count_as_expired_until_a_majority_confirms_the_clock()
    {
        Assert.Equal(Now - Delay, _classifier.ExpiredBefore);
        _clocks.Use([new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)]);
        Assert.Null(_classifier.ExpiredBefore);
    }

    [Fact]
    public void Strong_key_should_expire_after_its_retention_and_free_no_bytes_in_compaction()
    {
        var register = new Register { IsDeleted = false, Value = new byte[1000], WrittenBy = new WriteId(Guid.Empty, 1) };

        Assert.Equal(default, Classify(register));
        Assert.Equal(
            new RowTraits(IsTombstone: false, Now + RecordClassifier.StrongRetentionMilliseconds),
            Classify(register with { ExpiresAtUnixMilliseconds = Now }));
        Assert.True(Classify(register with { IsDeleted = true, Value = default }).IsTombstone);

        RowTraits Classify(Register value) =>
            _classifier.Classify("k"u8, RegisterCodec.Encode(new RegisterRecord(new Ballot(4, 1), new Ballot(4, 1), value)));
    }

    [Fact]
    public void Hints_and_malformed_rows_should_count_as_live()
    {
        var tombstone = RecordCodec.Encode(RecordOf(1, sibling => sibling with { IsTombstone = true }));

        Assert.True(_classifier.Classify("k"u8, tombstone).IsTombstone);
        Assert.Equal(default, _classifier.Classify([.. RowKey.End, 1], tombstone));
        Assert.Equal(default, _classifier.Classify("k"u8, tombstone.AsSpan(..^1)));
        Assert.Equal(default, _classifier.Classify("k"u8, []));
        var random = new Random(1);
        for (var i = 0; i < 10_000; i++)
        {
            tombstone[random.Next(tombstone.Length)] = (byte)random.Next(256);
            Assert.InRange(_classifier.Classify("k"u8, tombstone).ExpiringBytes, 0, tombstone.Length);
        }
    }

    [Fact]
    public void Classifying_should_not_allocate()
    {
        var encoded = RecordCodec.Encode(RecordOf(1, sibling => sibling with { Value = new byte[100], ExpiresAtUnixMilliseconds = Now }));
        _classifier.Classify("k"u8, encoded);

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 100; i++) _classifier.Classify("k"u8, encoded);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    private static Record RandomRecord(Random random, ulong writer) => RecordOf(writer, sibling => random.Next(5) switch
    {
        0 => sibling with { IsTombstone = true },
        1 => sibling with { Value = new byte[random.Next(300)] },
        2 => (sibling with { Value = new byte[50], ExpiresAtUnixMilliseconds = Now - 2 * Delay }).WithoutValue(),
        _ => sibling with { Value = new byte[random.Next(8, 300)], ExpiresAtUnixMilliseconds = Now - Delay + random.Next(-2, 2) },
    });

    private static Record RecordOf(ulong writer, Func<Sibling, Sibling> change) => Record.Write(null, VersionVector.Empty, change(new Sibling
    {
        Dot = new Dot(new VersionActor(new ReplicaId(writer), 1), 1),
        WriteId = new WriteId(Guid.Empty, writer),
        Timestamp = HybridTimestamp.Of(1),
    }));
}
