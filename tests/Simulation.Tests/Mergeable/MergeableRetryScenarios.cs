using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Attempts of one update run on both sides of a partition.</summary>
public sealed class MergeableRetryScenarios
{
    private const string Key = "key";

    private readonly Simulation _simulation = Simulation.With(Faults.None, seed: 1, nodes: 5, isModelled: false);
    private readonly WriteIdSource _writeIds = new(Guid.AllBitsSet);
    private readonly IReadOnlyList<SimNode> _owners;

    public MergeableRetryScenarios()
    {
        _simulation.RunUntilQuiet();
        _owners = _simulation.OwnersOf(Key);
    }

    [Fact]
    public void Addition_should_count_once_after_a_long_outage_of_its_fallback_coordinator()
    {
        var fallback = _simulation.Nodes.First(node => !_owners.Contains(node));
        var id = _writeIds.Next();
        SetReachable(fallback, false);
        Update(fallback, new UpdateCounter(Key, 1_000), id);
        Update(_owners[0], new UpdateCounter(Key, 1_000), id.AsRetry());
        for (var minute = 0; minute < 12; minute++)
        {
            _simulation.Wait(61_000);
            Update(_owners[0], new UpdateCounter(Key, 1), _writeIds.Next());
        }

        SetReachable(fallback, true);

        Assert.Equal("1012", ReadAll());
    }

    [Fact]
    public void Member_should_survive_two_additions_that_replace_each_other()
    {
        var addition = new UpdateSet(Key) { Add = ["a"] };
        var first = _writeIds.Next();
        var second = _writeIds.Next();
        SetReachable(_owners[0], false);
        Update(_owners[0], addition, first);
        Update(_owners[1], addition, second);
        Update(_owners[0], addition, second.AsRetry());
        Update(_owners[1], addition, first.AsRetry());

        SetReachable(_owners[0], true);

        Assert.Equal("""["a"]""", ReadAll());
    }

    private void SetReachable(SimNode node, bool isReachable)
    {
        SiteLayout.SetReachable(_simulation, other => other == node, isReachable);
        _simulation.Wait(1_000);
    }

    private void Update(SimNode router, MergeableUpdate update, WriteId id) =>
        Assert.IsType<Updated>(_simulation.Answer(router, new Call { Request = update with { WriteId = id, W = Consistency.One } }));

    private string ReadAll()
    {
        var reply = _simulation.Answer(_owners[0], new Call { Request = new Get(Key) { R = Consistency.All } });
        return Encoding.UTF8.GetString(Assert.Single(Assert.IsType<Found>(reply).Versions).Value.Span);
    }
}
