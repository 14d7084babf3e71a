using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class PurgeBlockersTests : IDisposable
{
    private readonly LoneNode _node = new(hasRing: false);

    public void Dispose() => _node.Dispose();

    [Fact]
    public void Unreachable_members_and_older_releases_should_block_purges_before_finalization()
    {
        var ring = new Ring(Rings.Before(NodeFeature.Version030, _node.Document));
        _node.Parts.Lifecycle.Use(ring);
        Assert.Equal("n2 and n3 are unreachable", _node.Parts.Reclaim.Blockers.Current(ring));

        _node.Reaches(LoneNode.Second);
        Assert.Equal("n3 is unreachable", _node.Parts.Reclaim.Blockers.Current(ring));

        _node.Reaches(LoneNode.Third);
        Assert.Equal("n2 and n3 run an older release", _node.Parts.Reclaim.Blockers.Current(ring));

        foreach (var member in new[] { LoneNode.Second, LoneNode.Third })
            _node.Parts.Peers.Features.Note(new LaneHello(_node.Document.ClusterId, member, "", 1, 1, 1) { Features = [NodeFeature.Reclaim] });
        Assert.Contains("clock on n1", _node.Parts.Reclaim.Blockers.Current(ring), StringComparison.Ordinal);

        _node.Parts.Context.Clocks.Observe(LoneNode.Second, _node.Parts.Context.Clocks.PhysicalMilliseconds);
        Assert.Null(_node.Parts.Reclaim.Blockers.Current(ring));

        _node.Parts.Reclaim.Blockers.LatestFailure = "n3 holds stray copies";
        Assert.Equal("n3 holds stray copies", _node.Parts.Reclaim.Blockers.Current(ring));
    }
}
