using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.StrongCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>A counter or set becomes ordinary, and strong again.</summary>
public sealed class MergeableRuleScenarios
{
    private readonly StrongCluster _cluster = new();

    [Theory]
    [InlineData(true, "1")]
    [InlineData(false, """["new"]""")]
    public void Deleted_contents_should_not_return_when_the_key_becomes_strong_again(bool isCounter, string expected)
    {
        _cluster.Send<Updated>(isCounter ? new UpdateCounter(Key, 100) : new UpdateSet(Key) { Add = ["old"] });
        _cluster.SetRule(ConflictPolicy.Siblings);
        var context = _cluster.Send<Found>(new Get(Key)).Context;
        _cluster.Send<Updated>(isCounter ? new UpdateCounter(Key, 1) : new UpdateSet(Key) { Add = ["new"] });
        _cluster.Send<Deleted>(new Delete(Key) { Context = context });

        foreach (var policy in (ConflictPolicy[])[ConflictPolicy.Strong, ConflictPolicy.Siblings, ConflictPolicy.Strong])
        {
            _cluster.SetRule(policy);
            Assert.Equal([expected, expected], [Read(), Read()]);
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Increment_should_extend_the_expiry_only_until_the_upgrade_is_finalized(bool isStrong, bool isFinalized)
    {
        var ring = _cluster.Simulation.Ring.Document;
        if (!isFinalized) _cluster.Simulation.Moves.Decide(Rings.Before(ClusterVersion.Version060, ring) with { Epoch = ring.Epoch + 1 });
        _cluster.SetRule(isStrong ? ConflictPolicy.Strong : ConflictPolicy.Siblings);

        _cluster.Send<Updated>(new UpdateCounter(Key, 1) { TimeToLive = TimeSpan.FromMinutes(1) });
        _cluster.Send<Updated>(new UpdateCounter(Key, 1) { TimeToLive = TimeSpan.FromHours(1) });

        var remaining = _cluster.Send<Found>(new Get(Key)).Versions[0].TimeToLive;
        Assert.Equal(isFinalized, remaining <= TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Retry_should_not_count_again_after_the_key_has_become_ordinary()
    {
        var id = new WriteIdSource(Guid.AllBitsSet) { Time = new NodeClock(_cluster.Simulation.Events) }.NextStamp();
        _cluster.Send<Updated>(new UpdateCounter(Key, 5) { WriteId = id });
        _cluster.SetRule(ConflictPolicy.Siblings);
        _cluster.Send<Updated>(new UpdateCounter(Key, 1) { W = Consistency.All });

        Assert.True(_cluster.Send<RequestTimeout>(new UpdateCounter(Key, 5) { WriteId = id.AsRetry() }).IsUnresolvable);

        Assert.Equal("6", Read());
    }

    [Fact]
    public void Removal_should_reject_a_context_from_when_the_key_was_strong()
    {
        var context = _cluster.Send<Updated>(new UpdateSet(Key) { Add = ["old"] }).Context;
        _cluster.SetRule(ConflictPolicy.Siblings);

        _cluster.Send<BadContext>(new UpdateSet(Key) { Add = ["new"], Remove = ["old"], Context = context });

        Assert.Equal("""["old"]""", Read());
    }

    private string Read() => Encoding.UTF8.GetString(_cluster.Send<Found>(new Get(Key)).Value.Span);
}
