using AkkaKv.Protocol;
using AkkaKv.Testing;
using static AkkaKv.Simulation.Tests.StrongCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>Strong keys on slow links and disks, under contention, and during a failover. All times are simulated.</summary>
public sealed class StrongAvailabilityTests
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(400_000, 1_000)]
    [InlineData(0, 3_000_000)]
    public void Request_should_wait_for_slow_replicas_until_its_deadline(int latency, int sync)
    {
        var cluster = new StrongCluster();
        cluster.Simulation.Faults = new Faults { LatencyMicroseconds = latency, SyncMicroseconds = sync };

        cluster.Send<Written>(new Put(Key, "a") { Timeout = LongTimeout }, owner: 1);

        Assert.Equal("1", cluster.Send<Found>(new Get(Key) { Timeout = LongTimeout }, owner: 2).Version);
    }

    [Fact]
    public void Readers_and_writers_at_every_node_should_finish_within_a_few_round_trips() => Seeded.Run(5, seed =>
    {
        const int RoundTripMilliseconds = 80;
        var timeout = TimeSpan.FromMilliseconds(6 * RoundTripMilliseconds);
        var cluster = new StrongCluster(seed);
        var (simulation, replies) = (cluster.Simulation, new List<ClientReply>());
        cluster.Send<Written>(new Put(Key, "a"));
        simulation.Faults = new Faults { LatencyMicroseconds = RoundTripMilliseconds * 500 };
        foreach (var node in cluster.Owners)
        {
            Repeat(node, new Put(Key, "b"));
            Repeat(node, new Get(Key));
        }

        simulation.RunUntil(() => replies.Count >= 200, "the clients were done");

        Assert.DoesNotContain(replies, reply => reply is not (Written or Found));

        void Repeat(SimNode node, ClientRequest request) => simulation.Events.After(simulation.Chance.Between(0, 100_000), () =>
            simulation.Submit(node, new Call { Request = request with { Timeout = timeout } }, reply =>
            {
                replies.Add(reply);
                Repeat(node, request);
            }));
    });

    [Theory]
    [InlineData(typeof(LeaseHeld))]
    [InlineData(typeof(UnfitValue))]
    [InlineData(typeof(PreconditionFailed))]
    [InlineData(typeof(VersionMismatch))]
    public void Rejection_should_reach_the_client_when_the_first_replica_fails(Type expected)
    {
        var cluster = new StrongCluster();
        var (simulation, owners) = (cluster.Simulation, cluster.Owners);
        cluster.Send<Acquired>(new Acquire(Key, simulation.Chance.Guid(), LongTimeout));
        WriteRequest write = expected.Name switch
        {
            nameof(LeaseHeld) => new Acquire(Key, simulation.Chance.Guid(), LongTimeout),
            nameof(UnfitValue) => new Add(Key, 1),
            nameof(PreconditionFailed) => new Put(Key, "a") { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) },
            _ => new Put(Key, "a") { Condition = new WriteCondition(WriteConditionKind.VersionIs, "7") },
        };
        simulation.Network.Drops = (from, _, _) => from == owners[0];
        simulation.Events.After(50_000, () =>
        {
            foreach (var node in owners.Skip(1)) node.Believe(owners[0], isReachable: false);
        });

        Assert.IsType(expected, simulation.Answer(owners[2], new Call { Request = write with { Timeout = LongTimeout } }));
    }
}
