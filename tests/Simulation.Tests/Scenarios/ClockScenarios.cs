using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Clock skew, expiry and last-write-wins. A, B and C own the keys.</summary>
public sealed class ClockScenarios
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;
    private readonly string _last;

    public ClockScenarios()
    {
        _key = _cluster.KeyOf("A", "B", "C");
        _last = Enumerable.Range(0, 1000).Select(number => $"last{number}")
            .First(key => _cluster.Simulation.OwnersOf(key).Select(owner => owner.Name).SequenceEqual(["A", "B", "C"]));
    }

    [Fact]
    public void Later_write_should_win_despite_a_clock_400_ms_ahead()
    {
        _cluster["A"].Time.Lead = TimeSpan.FromMilliseconds(400);
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        _cluster.Send<Written>("A", _cluster.Put(_last, "v1"));
        _cluster.Settle();
        _cluster.Cut("A", "C");
        _cluster.Send<Written>("C", _cluster.Put(_last, "v2"));
        _cluster.Settle();
        _cluster.Heal();
        foreach (var node in new[] { "A", "B", "C" }) Assert.Equal(["v2"], _cluster.ReadAll(node, _last));
    }

    [Fact]
    public void Write_with_a_context_should_win_despite_a_lagging_clock()
    {
        _cluster["A"].Time.Lead = TimeSpan.FromMilliseconds(900);
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        var first = _cluster.Send<Written>("A", _cluster.Put(_last, "v1"));
        _cluster.Settle();
        _cluster.Cut("A", "C");
        var second = _cluster.Send<Written>("C", _cluster.Put(_last, "v2", first.Context));
        _cluster.Settle();
        _cluster.Heal();
        Assert.NotEqual(first.ETag, second.ETag);
        Assert.Equal(["v2"], _cluster.ReadAll("A", _last));
    }

    [Fact]
    public void Concurrent_last_writes_should_have_the_same_winner_everywhere()
    {
        _cluster.Cut("A", "B");
        _cluster.Cut("A", "C");
        _cluster.Cut("B", "C");
        foreach (var node in new[] { "A", "B", "C" }) _cluster.Send<Written>(node, _cluster.Put(_last, $"of {node}", w: 1));
        _cluster.Settle();
        _cluster.Heal();
        var shown = _cluster.ReadAll("A", _last);
        Assert.Single(shown);
        Assert.Equal(shown, _cluster.ReadAll("B", _last));
        Assert.Equal(shown, _cluster.ReadAll("C", _last));
        _cluster.Send<Written>("B", _cluster.Put(_last, "after all"));
        Assert.Equal(["after all"], _cluster.ReadAll("C", _last));
    }

    [Fact]
    public void Node_with_a_clock_a_year_ahead_should_reject_time_dependent_writes()
    {
        _cluster["A"].Time.Lead = Year;
        _cluster.Send<Written>("A", _cluster.Put(_last, "by another owner", w: 3));
        _cluster.Send<Written>("A", Expiring("by another owner too", TimeSpan.FromMinutes(1)));
        _cluster.Settle();
        foreach (var node in _cluster.Simulation.Nodes)
        {
            var now = HybridTimestamp.Of((node.Time.GetUtcNow() - node.Time.Lead).AddSeconds(3).ToUnixTimeMilliseconds());
            Assert.All(node.Disk.Rows.Values, row => Assert.True(row.Record.LatestTimestamp < now));
        }

        // With no other owner to forward to, A rejects the write before appending anything.
        _cluster["A"].Believe(_cluster["B"], isReachable: false);
        _cluster["A"].Believe(_cluster["C"], isReachable: false);
        var held = _cluster["A"].Disk.RowOf(_last)!.Record;
        Assert.Equal("A", _cluster.Send<ClockOff>("A", _cluster.Put(_last, "v", w: 1)).Node);
        Assert.InRange(_cluster.Send<ClockOff>("A", Expiring("v", TimeSpan.FromMinutes(1), w: 1)).LeadMilliseconds, 360L * 86_400_000, 366L * 86_400_000);
        Assert.Equal(held, _cluster["A"].Disk.RowOf(_last)!.Record);

        // The jump has no lasting effect.
        _cluster["A"].Time.Lead = TimeSpan.Zero;
        _cluster.Send<Written>("A", _cluster.Put(_last, "v", w: 1));
    }

    [Theory]
    [InlineData(8, false)]
    [InlineData(600, false)]
    [InlineData(600, true)]
    [InlineData(365 * 86_400, false)]
    [InlineData(365 * 86_400, true)]
    public void Writes_should_resume_and_win_after_all_clocks_are_corrected(int leadSeconds, bool restarts)
    {
        string[] nodes = ["A", "B", "C"];
        SetClocks(TimeSpan.FromSeconds(leadSeconds));
        _cluster.Send<Written>("A", Expiring("before", TimeSpan.FromSeconds(10), w: 3));
        // The usual coordinator misses the version from the future.
        _cluster.CutOff("A");
        _cluster.Send<Written>("B", _cluster.Put(_last, "before"));
        _cluster.Settle();
        _cluster.Heal();

        SetClocks(TimeSpan.Zero);
        foreach (var node in restarts ? nodes : [])
        {
            _cluster.TakeDown(node, isCrash: true);
            _cluster.BringBack(node);
        }

        foreach (var node in nodes)
        {
            _cluster.Send<Written>(node, _cluster.Put(_last, $"after, through {node}"));
            _cluster.Settle();
            Assert.Equal([$"after, through {node}"], _cluster.ReadAll("C", _last));
        }

        _cluster.Send<Deleted>("A", _cluster.Delete(_last));
        _cluster.Send<NotFound>("B", ScriptedCluster.Get(_last, r: 3));
        _cluster.Send<Written>("A", Expiring("after", TimeSpan.FromSeconds(10)));
        _cluster.Send<Found>("B", ScriptedCluster.Get(_key));
        Pass(TimeSpan.FromSeconds(11));
        _cluster.Send<NotFound>("B", ScriptedCluster.Get(_key));
    }

    [Fact]
    public void Write_that_could_lose_against_an_unseen_future_timestamp_should_be_rejected_until_that_time()
    {
        SetClocks(TimeSpan.FromMinutes(10));
        _cluster.Send<Written>("A", _cluster.Put(_last, "first", w: 3));
        _cluster.CutOff("A");
        _cluster.Send<Written>("B", _cluster.Put(_last, "second"));
        _cluster.Settle();
        SetClocks(TimeSpan.Zero);

        var rejection = _cluster.Send<NotEnoughReplicas>("A", _cluster.Put(_last, "rejected", w: 1));
        Assert.Contains("clocks have been set back", rejection.Message, StringComparison.Ordinal);
        _cluster.Send<Written>("A", _cluster.Put(_key, "ordinary", w: 1));

        Pass(TimeSpan.FromMinutes(11));
        _cluster.Send<Written>("A", _cluster.Put(_last, "third", w: 1));
        _cluster.Settle();
        _cluster.Heal();
        Assert.Equal(["third"], _cluster.ReadAll("B", _last));
    }

    [Fact]
    public void Clock_a_year_ahead_should_not_discard_unexpired_values()
    {
        _cluster.Send<Written>("A", Expiring("v1", TimeSpan.FromDays(10), w: 3));
        _cluster.Settle();
        _cluster["A"].StopCleanly();
        _cluster["A"].Time.Lead = Year;
        _cluster.Cut("A", "B");
        _cluster.Cut("A", "C");
        _cluster["A"].Start();
        _cluster["A"].Replica.Compact();
        Assert.False(HasShell("A"));

        _cluster.Heal();
        Meet();
        _cluster["A"].Replica.Compact();
        Assert.False(HasShell("A"));
        Assert.Equal(["v1, which is long enough"], _cluster.ReadAll("B", _key));
        Assert.Equal(["v1, which is long enough"], _cluster.ReadAll("A", _key));
    }

    [Fact]
    public void Expiry_should_not_resurrect_an_older_value()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 3));
        _cluster.Settle();
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        _cluster.Send<Written>("A", Expiring("v2", TimeSpan.FromSeconds(1)));
        _cluster.Settle();
        _cluster.Heal();
        Pass(TimeSpan.FromHours(2));
        _cluster["A"].Replica.Compact();
        _cluster["B"].Replica.Compact();
        Assert.True(HasShell("A") && HasShell("B"));

        _cluster.Send<NotFound>("A", ScriptedCluster.Get(_key, r: 3));
        _cluster.Settle();
        _cluster.Send<NotFound>("C", ScriptedCluster.Get(_key, r: 1));
        Assert.Single(_cluster.Simulation.Nodes.Select(node => node.Disk.RowOf(_key)!.Record.Hash([])).Distinct());
    }

    [Fact]
    public void Expired_key_should_not_reappear_after_a_restart_or_backward_clock_jump()
    {
        _cluster.Send<Written>("A", Expiring("v1", TimeSpan.FromSeconds(1), w: 3));
        _cluster.Settle();
        Pass(TimeSpan.FromSeconds(2));
        _cluster.Send<NotFound>("B", ScriptedCluster.Get(_key));
        _cluster["A"].Crash();
        _cluster["A"].Start();
        _cluster.Send<NotFound>("A", ScriptedCluster.Get(_key));

        // By A's clock the value has not expired. A does not trust that clock, so another owner responds.
        _cluster["A"].Time.Lead = TimeSpan.FromHours(-1);
        _cluster.Send<NotFound>("A", ScriptedCluster.Get(_key));
        _cluster["A"].Believe(_cluster["B"], isReachable: false);
        _cluster["A"].Believe(_cluster["C"], isReachable: false);
        _cluster.Send<ClockOff>("A", ScriptedCluster.Get(_key, r: 1));
    }

    [Fact]
    public void Retry_of_an_expired_put_should_not_resurrect_it()
    {
        var put = Expiring("v1", TimeSpan.FromSeconds(1), w: 3);
        _cluster.Send<Written>("A", put);
        _cluster.Settle();
        Pass(TimeSpan.FromHours(2));
        foreach (var node in _cluster.Simulation.Nodes) node.Replica.Compact();
        Assert.True(HasShell("A"));

        var write = (Put)put.Request;
        _cluster.Send<Written>("A", new Call { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = put.Write });
        _cluster.Settle();
        _cluster.Send<NotFound>("C", ScriptedCluster.Get(_key, r: 3));
    }

    [Fact]
    public void Later_put_should_replace_the_expiry()
    {
        _cluster.Send<Written>("A", Expiring("v1", TimeSpan.FromSeconds(1), w: 3));
        _cluster.Settle();
        _cluster.Send<Written>("A", Expiring("v2", TimeSpan.FromSeconds(100), w: 3));
        _cluster.Settle();
        Pass(TimeSpan.FromSeconds(10));
        var version = Assert.Single(_cluster.Send<Found>("B", ScriptedCluster.Get(_key)).Versions);
        Assert.InRange(version.TimeToLive!.Value.TotalSeconds, 80, 91);

        _cluster.Send<Written>("A", _cluster.Put(_key, "v3", w: 3));
        _cluster.Settle();
        Pass(TimeSpan.FromSeconds(1000));
        Assert.Null(Assert.Single(_cluster.Send<Found>("B", ScriptedCluster.Get(_key)).Versions).TimeToLive);
    }

    private Call Expiring(string value, TimeSpan timeToLive, int? w = null)
    {
        var put = _cluster.Put(_key, $"{value}, which is long enough", w: w);
        return new Call { Request = (Put)put.Request with { TimeToLive = timeToLive }, Write = put.Write };
    }

    private bool HasShell(string node) =>
        _cluster[node].Disk.RowOf(_key)!.Record.Siblings is [{ DroppedValueHash: not null, Value.IsEmpty: true }];

    private void SetClocks(TimeSpan lead)
    {
        foreach (var node in _cluster.Simulation.Nodes) node.Time.Lead = lead;
        // For a few seconds, a backward jump looks like delay on the lanes. The reads stand in for the heartbeats that end this.
        for (var step = 0; step < 16; step++)
        {
            foreach (var node in _cluster.Simulation.Nodes) _cluster.Send(node.Name, ScriptedCluster.Get("unwritten", r: 3));
            Pass(TimeSpan.FromMilliseconds(250));
        }

        // As on an open lane, every node keeps using its hybrid clock.
        foreach (var node in _cluster.Simulation.Nodes) node.Clock.Next();
    }

    private void Pass(TimeSpan time)
    {
        _cluster.Simulation.Events.After((long)time.TotalMicroseconds, () => { });
        _cluster.Settle();
        Meet();
    }

    /// <summary>Exchanges clock readings between all nodes.</summary>
    private void Meet()
    {
        foreach (var node in _cluster.Simulation.Nodes)
        {
            foreach (var other in _cluster.Simulation.Nodes.Where(other => other != node)) node.Hear(other, other.Clocks.PhysicalMilliseconds);
        }
    }
}
