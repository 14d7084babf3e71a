using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class RetriedWritePurgeTests : IRateLimiter
{
    private readonly Simulation _simulation = Simulation.With(Faults.None, seed: 1, nodes: 3, isModelled: false);

    private SimNode Node => _simulation.Nodes[0];

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(false, true, true)]
    [InlineData(true, false, false)]
    public async Task Only_a_retried_put_should_delay_the_purge_of_its_tombstone(bool isPutRetry, bool isDeleteRetry, bool isPurgeable)
    {
        var attemptsEndedBy = Node.Clocks.PhysicalMilliseconds - 1;
        Send(new Put("key", "value") { WriteId = new WriteId(_simulation.Chance.Guid(), 1, isPutRetry) });
        Send(new Delete("key") { WriteId = new WriteId(_simulation.Chance.Guid(), 1, isDeleteRetry) });
        var purges = new PurgeServer(new PurgeTable(_ => { }), new StoreRows([Node.Replica.Engine]), null!, this, _ => null)
        {
            AttemptsEndedBy = () => attemptsEndedBy,
        };

        Assert.Equal(isPurgeable, await purges.HasCandidatesAsync(TokenRange.All, default));
        attemptsEndedBy = Node.Clocks.PhysicalMilliseconds;
        Assert.True(await purges.HasCandidatesAsync(TokenRange.All, default));
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    private void Send(WriteRequest write)
    {
        Assert.IsAssignableFrom<WriteDone>(_simulation.Answer(Node, new Call { Request = write }));
        _simulation.RunUntilQuiet();
    }
}
