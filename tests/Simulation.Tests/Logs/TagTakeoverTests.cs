using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Simulation.Tests;

public sealed class TagTakeoverTests
{
    private const string Tag = "orders";

    [Theory]
    [InlineData(0)]
    [InlineData(200)]
    public void Writer_should_take_over_the_claim_of_a_dead_one_within_its_timeout(int delayMilliseconds)
    {
        var offset = LogSeeds.InOrder(() =>
        {
            var simulation = Simulation.With(Faults.None, seed: 1, nodes: 3);
            var append = AppendAfterClaimAsync(simulation, delayMilliseconds);
            simulation.RunUntil(() => append.IsCompleted, "the append ended");
            return append.GetAwaiter().GetResult();
        });

        Assert.Equal(1, offset);
    }

    private static async Task<long> AppendAfterClaimAsync(Simulation simulation, int delayMilliseconds)
    {
        var settings = LogSeeds.Settings;
        var time = new SimTime(simulation.Events);
        var store = new SlowStore(new SimStore(simulation), time, delayMilliseconds);
        var requests = new PersistenceRequests(store, settings, new WriteIdSource(simulation.Chance.Guid()) { Time = time }, time, () => 0.5);

        var firstRow = new LogRows(TagIndex.Kind, requests, settings).KeyOf(Tag, 1);
        var deadWriter = new RowRegister(requests, simulation.Chance.Guid);
        Assert.NotNull(await deadWriter.ClaimAsync(firstRow, generation: 0, RowState.Unseen, requests.Begin()).ConfigureAwait(false));

        var reference = new Reference { PersistenceId = "a", Row = 1, Events = 1 };
        return await new TagIndex(requests, settings, simulation.Chance.Guid).AddAsync(Tag, reference, requests.Begin()).ConfigureAwait(false);
    }

    private sealed class SlowStore(SimStore inner, SimTime time, int delayMilliseconds) : IKeyValueStore
    {
        public Task WhenServing => inner.WhenServing;

        public async Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken)
        {
            await time.PassAsync(1_000L * delayMilliseconds).ConfigureAwait(false);
            return await inner.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }

        public Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
            inner.ReadAsync(gets, cancellationToken);

        public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => inner.ScanAsync(scan, cancellationToken);
    }
}
