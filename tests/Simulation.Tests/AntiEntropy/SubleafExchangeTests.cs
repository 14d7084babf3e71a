using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Subleaves limit the rows that an exchange reads, and never hide a difference.</summary>
public sealed class SubleafExchangeTests(ITestOutputHelper output)
{
    private const long Terabyte = 1_000_000_000_000;
    private const long LeafLimitBytes = 1 << 20;
    private const int Seeds = 100;

    private static readonly ReplicaId Self = new(1);
    private static readonly LeafShape FullShape = new(LeafShape.SliceBits);

    private ulong _writes;

    [Theory]
    [InlineData(9)]
    [InlineData(30)]
    [InlineData(100)]
    [InlineData(300)]
    public void Plan_should_yield_subleaves_of_one_to_two_megabytes_per_terabyte(int nodes)
    {
        var ring = new Ring(SizedRings.Of(nodes, dataCenters: 3));
        var leavesPerPartition = FullShape.Leaves / ring.Document.Partitions.Length;
        var leafBytes = Terabyte / ring.PartitionsOf(Self) / leavesPerPartition;

        var subleafBytes = leafBytes >> SubleafPlan.Of(FullShape, ring, Self, Terabyte, LeafLimitBytes).Bits;

        output.WriteLine($"{nodes} nodes: {leafBytes / 1e6:F2} MB per leaf, {subleafBytes / 1e6:F2} MB per subleaf");
        Assert.InRange(subleafBytes, 900_000, 2_000_000);
    }

    [Fact]
    public void Leaves_should_stay_whole_while_they_are_small()
    {
        var ring = SizedRings.Of(nodes: 100, dataCenters: 3);

        Assert.Equal(3, SubleafPlan.Of(FullShape, new Ring(ring), Self, Terabyte / 5, LeafLimitBytes).Bits);
        Assert.Equal(0, SubleafPlan.Of(FullShape, new Ring(ring), Self, Terabyte / 20, LeafLimitBytes).Bits);
    }

    [Fact]
    public void One_exchange_should_find_every_difference_whatever_subleaves_each_side_has() =>
        Assert.All(Enumerable.Range(1, Seeds), seed => Assert.True(Converges(seed, hasBug: false), $"Seed {seed} leaves a difference."));

    [Fact]
    public void Change_in_the_wrong_subleaf_should_be_caught() =>
        Assert.Contains(Enumerable.Range(1, Seeds), seed => !Converges(seed, hasBug: true));

    private bool Converges(int seed, bool hasBug)
    {
        const int Partitions = 64;
        var random = new Random(seed);
        var shape = new LeafShape(8 + random.Next(4));
        var range = shape.RepairRangeOf(random.Next(Partitions), Partitions);
        var keys = KeysIn(TokenRange.Of(range)).Take(300).ToList();
        var (near, far) = (new MemoryReplica(shape.LeafBits, 1 << random.Next(3)), new MemoryReplica(shape.LeafBits, 1 << random.Next(3)));
        var mode = random.Next(2) == 0 ? ExchangeMode.Both : ExchangeMode.Push;
        foreach (var key in keys.Take(200)) WriteToBoth(near, far, key);

        for (var round = 0; round < 3; round++)
        {
            foreach (var replica in new[] { near, far })
            {
                // The share that a node holds sets its resolution. With everything, it has no subleaves.
                var held = shape.RangeOf(0, 1 << random.Next(7)).Count;
                var from = (int)range.FromLeaf / held * held;
                replica.Divide(SubleafPlan.Of(shape, [new LeafRange(from, from + held)]));
                replica.NotesSubleaves = random.Next(4) > 0;
            }

            near.MisplacesChanges = hasBug;
            for (var write = random.Next(1, 12); write > 0; write--)
            {
                var key = keys[random.Next(keys.Count)];
                var record = NextVersion(near.Of(key), far.Of(key));
                (mode == ExchangeMode.Push || random.Next(2) == 0 ? near : far).Set(key, record);
            }

            var link = new MemoryLink(far, random);
            var report = Exchange(near, round == 1 && seed % 3 == 0 ? new EarlierRelease(link) : link, range, mode);
            Assert.NotEqual(ExchangeOutcome.Failed, report.Outcome);
            if (!near.Records.SequenceEqual(far.Records)) return false;
            if (hasBug) return true;
        }

        return true;
    }

    private static ExchangeReport Exchange(MemoryReplica near, IRepairSide far, RepairRange range, ExchangeMode mode)
    {
        var exchange = PartitionExchange.RunAsync(near.Side, far, near, range, mode, CancellationToken.None);
        Assert.True(exchange.IsCompleted);
        return exchange.GetAwaiter().GetResult();
    }

    private static IEnumerable<byte[]> KeysIn(TokenRange range)
    {
        var key = new byte[sizeof(long)];
        for (var number = 0L; ; number++)
        {
            System.Buffers.Binary.BinaryPrimitives.WriteInt64LittleEndian(key, number);
            if (range.Contains(Token.Of(key))) yield return [.. key];
        }
    }

    private void WriteToBoth(MemoryReplica near, MemoryReplica far, byte[] key)
    {
        var record = NextVersion();
        near.Set(key, record);
        far.Set(key, record);
    }

    /// <summary>A version that replaces all earlier ones, because every write has the same actor.</summary>
    private Record NextVersion(params Record?[] earlier)
    {
        var latest = earlier.OfType<Record>()
            .Aggregate((Record?)null, (merged, next) => merged is null ? next : Record.Merge(merged, next));
        var sibling = new Sibling
        {
            Dot = new Dot(new VersionActor(Self, 1), ++_writes),
            WriteId = new WriteId(Guid.Empty, _writes),
            Timestamp = new HybridTimestamp(_writes),
            Value = new byte[200],
        };
        return Record.Write(latest, latest?.Vector ?? VersionVector.Empty, sibling);
    }

    /// <summary>A peer that ignores the fields for subleaves, as protobuf ignores any unknown field.</summary>
    private sealed class EarlierRelease(IRepairSide link) : IRepairSide
    {
        public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) => link.AskAsync(
            request switch
            {
                TreeQuery query => query with { SubleafBits = 0 },
                LeafQuery query => query with { SubleafBits = 0 },
                _ => request,
            },
            cancellation);
    }
}
