namespace AkkaKv.Node.Tests;

public sealed class PurgeBlockersTests : IDisposable
{
    private readonly LoneNode _node = new(hasRing: false);

    public void Dispose() => _node.Dispose();

    [Fact]
    public void Unreachable_owners_and_an_unconfirmed_clock_should_block_purges()
    {
        var ring = _node.Ring;
        _node.Parts.Lifecycle.Use(ring);
        Assert.Equal("n2 and n3 are unreachable", _node.Parts.Reclaim.Blockers.Current(ring));

        _node.Reaches(LoneNode.Second);
        Assert.Equal("n3 is unreachable", _node.Parts.Reclaim.Blockers.Current(ring));

        _node.Reaches(LoneNode.Third);
        Assert.Contains("clock on n1", _node.Parts.Reclaim.Blockers.Current(ring), StringComparison.Ordinal);

        _node.Parts.Context.Clocks.Observe(LoneNode.Second, _node.Parts.Context.Clocks.PhysicalMilliseconds);
        Assert.Null(_node.Parts.Reclaim.Blockers.Current(ring));

        _node.Parts.Reclaim.Blockers.LatestFailure = "n3 holds stray copies";
        Assert.Equal("n3 holds stray copies", _node.Parts.Reclaim.Blockers.Current(ring));
    }
}
