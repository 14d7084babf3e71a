using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A node that sends writes to the three members of another data center. All durations are in virtual time.</summary>
public sealed class RelaySenderTests
{
    private const int Patience = 100;

    private readonly Simulation _simulation = new SiteLayout(3, 3).Start(Faults.None, seed: 1);
    private readonly List<(ReplicaId To, LaneWork Work)> _sent = [];
    private readonly ReplicaId[] _remote;
    private readonly RelaySender _sender;
    private ulong _lastNumber;

    public RelaySenderTests()
    {
        var node = _simulation.Nodes[0];
        _remote = [.. _simulation.Members.Where(member => member.DataCenter != node.DataCenter).Select(member => member.Id)];
        _sender = node.Pipeline.CreateRelays((to, work) => _sent.Add((to, work)), Patience);
    }

    private IEnumerable<(ReplicaId, ulong)> SentDirectly =>
        _sent.Where(sent => sent.Work.Request is ReplicaStore).Select(sent => (sent.To, sent.Work.Number)).OrderBy(sent => sent.Number);

    [Fact]
    public void Lost_relay_should_be_bypassed_for_the_targets_that_have_not_responded()
    {
        Write();
        Assert.False(_sender.TryConsume(2, new ReplicaStored()));

        _sender.OnPeerLost(_remote[0]);

        Assert.Equal([(_remote[2], 3UL)], SentDirectly);
        Assert.True(_sender.IsIdle);
        Assert.True(_sender.TryConsume(3, new ReplicaRefusal(RefusalReason.NotRelayed, "late")));
    }

    [Fact]
    public void Hung_relay_should_be_bypassed_and_then_avoided()
    {
        Write();
        Wait(Patience + 1);
        Write();

        Assert.Equal([(_remote[1], 2UL), (_remote[2], 3UL)], SentDirectly);
        Assert.Equal(_remote[1], _sent[^1].To);
    }

    [Fact]
    public void Overloaded_relay_should_be_avoided()
    {
        Write();
        Assert.False(_sender.TryConsume(1, new ReplicaRefusal(RefusalReason.Overloaded, "full")));
        Write();
        Assert.Equal([_remote[0], _remote[1]], _sent.Select(sent => sent.To));
    }

    [Fact]
    public void Writes_that_queue_on_a_slow_link_should_not_be_resent()
    {
        for (var write = 0; write < 10; write++) Write();
        for (var number = 1UL; number <= _lastNumber; number++)
        {
            if (number % 3 == 1) Wait(Patience / 2);
            _sender.TryConsume(number, new ReplicaStored());
        }

        Assert.Empty(SentDirectly);
        Assert.True(_sender.IsIdle);
    }

    [Fact]
    public void Resends_should_stay_within_a_tenth_of_the_writes_after_a_burst()
    {
        for (var write = 0; write < 200; write++)
        {
            Write(bytes: 100_000);
            Wait(Patience + 1);
        }

        Assert.InRange(SentDirectly.Count(), 39, 42);
        Assert.True(_sender.IsIdle);
    }

    private void Write(int bytes = 100)
    {
        var store = new ReplicaStore("key"u8.ToArray(), new byte[bytes]);
        foreach (var replica in _remote) Assert.True(_sender.TryDefer(replica, new LaneWork(++_lastNumber, store, long.MaxValue)));
        _sender.Flush();
    }

    private void Wait(int milliseconds)
    {
        _simulation.Wait(milliseconds);
        _sender.Sweep();
    }
}
