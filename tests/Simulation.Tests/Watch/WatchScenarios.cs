using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>What watchers receive, and what it costs, in a cluster without random faults.</summary>
public sealed class WatchScenarios
{
    private static readonly WatchKeys Prefix = new("w/") { IsPrefix = true, IncludesExisting = true };

    private Simulation _cluster = Start(WatchShape.Default.Settings);

    private SimNode A => _cluster.Nodes[0];

    private SimNode B => _cluster.Nodes[1];

    private SimNode C => _cluster.Nodes[2];

    private SimNode D => _cluster.Nodes[3];

    private SimNode E => _cluster.Nodes[4];

    [Theory]
    [InlineData("w/ordinary")]
    [InlineData("w/strong")]
    public void Write_should_cost_one_read_and_one_event_for_all_watchers(string key)
    {
        var watchers = Enumerable.Range(0, 100).Select(number => Watch(A, number % 2 == 0 ? Prefix : new WatchKeys(key))).ToList();
        _cluster.Wait(100);
        var reads = A.Watches!.Reads;

        Write(new Put(key, "1"));
        _cluster.Wait(100);

        Assert.Equal(1, A.Watches.Reads - reads);
        Assert.All(watchers, watcher => Assert.Same(watchers[0].Events[1], Assert.Single(watcher.Events.Skip(1))));
        Assert.Equal("1", watchers[0].Values[key]);
    }

    [Fact]
    public void First_listing_should_include_a_write_whose_hints_have_not_been_delivered()
    {
        _cluster = Start(WatchShape.Default.Settings, nodes: 5);
        var owners = _cluster.OwnersOf("w/key");
        Crash(owners[0]);
        Crash(owners[1]);
        Write(new Put("w/key", "1"), at: owners[2]);
        _cluster.HandsOver = false;
        owners[0].Start();
        owners[1].Start();
        _cluster.DetectFailures();
        _cluster.Wait(200);

        Assert.Equal("1", Watch(owners[0], Prefix).Values["w/key"]);
    }

    [Fact]
    public void Idle_watchers_should_share_one_poll_for_each_member()
    {
        var watchers = Enumerable.Range(0, 2_000).Select(number => Connect(A, new WatchKeys($"key{number}"))).ToList();
        _cluster.Wait(5_000);
        var (reads, requests) = (A.Watches!.Reads, A.Watches.Requests);

        _cluster.Wait(60_000);

        Assert.All(watchers, watcher => Assert.IsType<WatchCaughtUp>(Assert.Single(watcher.Events)));
        Assert.Equal(reads, A.Watches.Reads);
        Assert.InRange(A.Watches.Requests - requests, 3, 3 * 6);
    }

    [Fact]
    public void Watchers_that_start_together_should_share_their_listing()
    {
        WriteKeys(600);
        var watchers = Enumerable.Range(0, 50).Select(_ => Connect(A, Prefix)).ToList();
        _cluster.Wait(2_000);

        Assert.All(watchers, watcher => Assert.Equal((true, 600), (watcher.IsCaughtUp, watcher.Values.Count)));
        Assert.InRange(A.Watches!.Reads, 600, 3 * 600);
    }

    [Fact]
    public void Write_that_only_one_owner_has_should_be_shown_and_written_back()
    {
        var watcher = Watch(B, Prefix);
        _cluster.Network.Drops = (from, _, message) => from == A && message is ReplicaStore or RecordPush;

        A.Coordinate(new Put("w/1", "1") { W = Consistency.One, WriteId = new WriteIdSource().Next() }, 250, _ => { });
        _cluster.Wait(100);

        Assert.Equal("1", watcher.Values["w/1"]);
        Assert.InRange(_cluster.Nodes.Count(node => node.Disk.RowOf("w/1") is not null), 2, 3);
    }

    [Fact]
    public void Bulk_loaded_row_should_be_published()
    {
        var watcher = Watch(B, Prefix);
        var dot = new Dot(new VersionActor(VersionActor.Restore, 1), 1);
        var version = new Sibling { Dot = dot, WriteId = default, Timestamp = default, Value = "restored"u8.ToArray() };
        using var load = A.Replica.CreateLoader(A.Mover.Repair, _ => DotSet.Empty).Begin(TokenRange.All);
        load.Add(RowKey.Of("w/1"u8), RecordCodec.Encode(new Record(VersionVector.Empty.With(dot), [version])), 0);

        _cluster.Events.After(0, () => _ = load.CommitAsync(default));
        _cluster.Wait(100);

        Assert.Equal("restored", watcher.Values["w/1"]);
    }

    [Fact]
    public void Watch_should_resume_after_its_node_died_and_continue_when_that_node_returns()
    {
        WriteKeys(3);
        var watcher = Watch(A, Prefix);
        Crash(A);
        Write(new Delete("w/0"));
        WriteKeys(600, first: 3);
        _cluster.Wait(5_000);

        watcher.Connect(B);
        _cluster.Wait(30_000);
        Write(new Put("w/1", "new"));
        _cluster.Wait(100);
        Assert.Equal((602, "new"), (watcher.Values.Count, watcher.Values["w/1"]));
        Assert.Empty(watcher.Events.OfType<WatchReset>());

        A.Start();
        foreach (var node in _cluster.Nodes) node.Believe(A, isReachable: true);
        _cluster.Wait(60_000);
        Assert.Empty(watcher.Events.OfType<WatchReset>());
        Assert.Equal((true, 602), (watcher.IsCaughtUp, watcher.Values.Count));
    }

    [Fact]
    public void Owner_that_hangs_should_not_stall_watchers()
    {
        C.Pause();
        var (prefix, key) = (Watch(A, Prefix), Watch(A, new WatchKeys("w/1")));
        _cluster.Wait(60_000);

        A.Coordinate(new Put("w/1", "1") { WriteId = new WriteIdSource().Next() }, 250, _ => { });
        _cluster.Wait(100);

        Assert.All([prefix, key], watcher => Assert.Equal(["WatchCaughtUp", "KeyChanged"], watcher.Events.Select(next => next.GetType().Name)));
    }

    [Fact]
    public void Isolated_node_should_end_its_watches_so_that_they_resume_elsewhere()
    {
        SimWatcher[] watchers = [Watch(A, Prefix), Watch(A, new WatchKeys("w/1"))];
        var other = Watch(B, Prefix);
        Cut([A], [B, C]);

        Write(new Put("w/1", "1"));
        _cluster.Wait(10_000);
        Assert.All(watchers, watcher => Assert.Null(watcher.Failure));
        _cluster.Wait(7_000);
        Assert.All(watchers, watcher => Assert.True(Assert.IsType<NotReady>(watcher.Failure).IsTransient));

        foreach (var watcher in watchers) watcher.Connect(B);
        _cluster.Wait(60_000);
        Assert.All([.. watchers, other], watcher => Assert.Equal((null, "1"), (watcher.Failure, watcher.Values["w/1"])));
        Assert.All(watchers, watcher => Assert.Empty(watcher.Events.OfType<WatchReset>()));
    }

    [Theory]
    [InlineData("w/ordinary")]
    [InlineData("w/strong")]
    public void Node_that_cannot_read_a_key_should_end_only_the_watches_that_need_it(string prefix)
    {
        _cluster = Start(WatchShape.Default.Settings, nodes: 5);
        var (stalled, readable) = (KeyOwnedBy(prefix, D, E), KeyOwnedBy(prefix, A, B));
        SimWatcher[] moving = [Watch(A, Prefix), Watch(A, new WatchKeys(stalled))];
        SimWatcher[] staying = [Watch(A, new WatchKeys(readable)), Watch(B, Prefix), Watch(A, Prefix)];
        staying[^1].CanMove = false;
        Cut([A, C], [D, E]);

        Write(new Put(stalled, "1"), at: D);
        _cluster.Wait(10_000);
        Assert.All(moving, watcher => Assert.Equal((null, 0), (watcher.Failure, watcher.Values.Count)));
        _cluster.Wait(7_000);
        Assert.All(moving, watcher => Assert.True(Assert.IsType<NotReady>(watcher.Failure).IsTransient));

        foreach (var watcher in moving) watcher.Connect(B);
        Write(new Put(readable, "2"));
        _cluster.Wait(60_000);
        Assert.All(moving, watcher => Assert.Equal((null, "1"), (watcher.Failure, watcher.Values[stalled])));
        Assert.All(moving, watcher => Assert.Empty(watcher.Events.OfType<WatchReset>()));
        Assert.All(staying, watcher => Assert.Equal((null, "2"), (watcher.Failure, watcher.Values[readable])));
    }

    [Fact]
    public void Key_that_no_node_can_read_should_not_interrupt_the_watch_of_its_prefix()
    {
        _cluster = Start(WatchShape.Default.Settings, nodes: 5);
        var (unreadable, readable) = (KeyOwnedBy("w/", A, D, E), KeyOwnedBy("w/", A, B));
        var watcher = Watch(A, Prefix);
        Cut([A, B, C], [D, E]);

        Write(new Put(unreadable, "1") { W = Consistency.One }, at: A);
        _cluster.Wait(40_000);
        Write(new Put(readable, "2"));
        _cluster.Wait(100);

        Assert.Null(watcher.Failure);
        Assert.Equal([readable], watcher.Values.Keys);
    }

    [Fact]
    public void Short_outages_of_a_majority_should_not_end_watches()
    {
        _cluster = Start(WatchShape.Default.Settings, nodes: 5);
        SimWatcher[] watchers = [Watch(A, Prefix), Watch(A, new WatchKeys(KeyOwnedBy("w/", D, E)))];

        foreach (var isReachable in (bool[])[false, true, false, true, false])
        {
            A.Believe(D, isReachable);
            A.Believe(E, isReachable);
            _cluster.Wait(isReachable ? 2_000 : 10_000);
        }

        Assert.All(watchers, watcher => Assert.Null(watcher.Failure));
    }

    [Fact]
    public void Watch_should_wait_for_the_log_of_its_own_node_even_after_a_pause()
    {
        Cut([A], [B, C]);
        var watcher = Connect(A, Prefix with { IncludesExisting = false });
        _cluster.RunUntil(() => A.Watches!.Requests > 0, "the subscription was sent");

        A.Pause();
        _cluster.Wait(2_000);
        A.Resume();
        _cluster.Wait(1_000);

        Assert.IsType<WatchCaughtUp>(Assert.Single(watcher.Events));
    }

    [Fact]
    public void Token_of_a_prefix_should_expire_but_not_that_of_a_key()
    {
        var (prefix, key) = (Watch(A, Prefix), Watch(A, new WatchKeys("w/1")));
        prefix.Disconnect();
        key.Disconnect();
        Write(new Put("w/1", "1"));
        _cluster.Wait(150_000);
        Assert.All(_cluster.Nodes, node => Assert.False(node.Watches!.Log.IsActive));

        prefix.Connect(B);
        key.Connect(B);
        _cluster.Wait(100);

        Assert.Equal(["WatchReset", "KeyChanged", "WatchCaughtUp"], prefix.Events.Skip(1).Select(next => next.GetType().Name));
        Assert.Equal(["KeyChanged", "WatchCaughtUp"], key.Events.Skip(1).Select(next => next.GetType().Name));
    }

    [Fact]
    public void Slow_consumer_should_catch_up_from_the_logs()
    {
        _cluster = Start(WatchShape.Default.Settings with { BufferBytes = 8_000 });
        var (slow, fast) = (Watch(A, Prefix), Watch(A, Prefix));
        slow.Delay = () => 5_000_000;

        WriteKeys(100);
        slow.Delay = () => 100;
        _cluster.Wait(6_000);

        Assert.All([slow, fast], watcher => Assert.Equal((100, 101), (watcher.Values.Count, watcher.Events.Count)));
    }

    [Fact]
    public void Consumer_that_is_slower_than_the_logs_should_be_reset_without_affecting_the_others()
    {
        _cluster = Start(WatchShape.Default.Settings with { BufferBytes = 8_000, LogBytes = 2_000 });
        var (slow, fast) = (Watch(A, Prefix), Watch(A, Prefix));
        slow.Delay = () => 5_000_000;

        WriteKeys(100);
        slow.Delay = () => 100;
        _cluster.Wait(6_000);

        Assert.Equal([new WatchReset(WatchResetReason.SlowConsumer)], slow.Events.OfType<WatchReset>());
        Assert.Empty(fast.Events.OfType<WatchReset>());
        Assert.All([slow, fast], watcher => Assert.Equal(100, watcher.Values.Count));
    }

    [Theory]
    [InlineData("w/ordinary", 1_000)]
    [InlineData("w/ordinary", 3)]
    [InlineData("w/strong", 3)]
    public void Listed_values_should_expire_even_after_a_resume(string prefix, int maxExpiries)
    {
        _cluster = Start(WatchShape.Default.Settings with { MaxExpiries = maxExpiries });
        for (var number = 0; number < 20; number++) Write(new Put($"{prefix}{number}", "1") { TimeToLive = TimeSpan.FromSeconds(10 + (2 * number)) });
        var watcher = Watch(A, Prefix);
        _cluster.Wait(19_000);
        Assert.Equal(15, watcher.Values.Count);

        watcher.Disconnect();
        _cluster.Wait(10_000);
        watcher.Connect(B);
        _cluster.Wait(200);
        Assert.Equal(10, watcher.Values.Count);

        _cluster.Wait(20_000);
        Assert.Empty(watcher.Values);
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Theory]
    [InlineData("w/ordinary", 1_000)]
    [InlineData("w/ordinary", 3)]
    [InlineData("w/strong", 3)]
    public void Watch_without_a_listing_should_report_the_expiry_of_earlier_values(string prefix, int maxExpiries)
    {
        _cluster = Start(WatchShape.Default.Settings with { MaxExpiries = maxExpiries });
        Write(new Put($"{prefix}-expired", "1") { TimeToLive = TimeSpan.FromSeconds(1) });
        Write(new Put($"{prefix}-permanent", "1"));
        var keys = Enumerable.Range(10, 10).Select(number => $"{prefix}{number}").ToList();
        foreach (var (index, key) in keys.Index()) Write(new Put(key, "1") { TimeToLive = TimeSpan.FromSeconds(10 + (2 * index)) });
        _cluster.Wait(2_000);
        _cluster.Answer(B, new Call { Request = new Get($"{prefix}-expired") });
        var watcher = Watch(A, Prefix with { IncludesExisting = false });

        _cluster.Wait(17_000);
        Assert.Equal(keys[..5], watcher.View.Keys.Order(StringComparer.Ordinal));
        watcher.Connect(B);
        _cluster.Wait(15_000);

        Assert.Equal(keys, watcher.View.Keys.Order(StringComparer.Ordinal));
        Assert.All(watcher.Events, next => Assert.True(next is KeyDeleted or WatchCaughtUp));
    }

    [Theory]
    [InlineData(false, 50)]
    [InlineData(true, 0)]
    public void Watchers_without_a_listing_should_share_one_search_for_expiries(bool ignoresExpiry, int reads)
    {
        WriteKeys(50);
        _cluster.Wait(100);
        for (var count = 0; count < 3; count++)
        {
            Watch(A, Prefix with { IncludesExisting = false, IgnoresExpiry = ignoresExpiry });
            _cluster.Wait(2_000);
        }

        Assert.Equal(reads, A.Watches!.Reads);
    }

    [Fact]
    public void Rejected_write_of_a_strong_key_should_not_be_an_event()
    {
        Write(new Put("w/strong", "1"));
        _cluster.Wait(100);
        var watcher = Watch(A, Prefix with { IncludesExisting = false });

        var rejected = new Put("w/strong", "2") { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        Assert.IsType<PreconditionFailed>(_cluster.Answer(B, new Call { Request = rejected }));
        _cluster.Wait(100);

        Assert.IsType<WatchCaughtUp>(Assert.Single(watcher.Events));
    }

    [Fact]
    public void New_conflict_rule_should_update_the_view()
    {
        Write(new Put("each/1", "first"));
        Write(new Put("each/1", "second"));
        var (prefix, key) = (Watch(A, Prefix with { Key = default }), Watch(A, new WatchKeys("each/1") { IncludesExisting = true }));
        Assert.Equal(2, key.View["each/1"]!.Versions.Length);

        _cluster.Moves.Decide(RingChange.Apply(_cluster.Ring.Document, [new RuleEdit([.. "each"u8], ConflictPolicy.LastWriteWins)]));
        _cluster.Wait(1_000);

        Assert.All([prefix, key], watcher => Assert.Equal("second", watcher.Values["each/1"]));
    }

    [Fact]
    public void Reserved_keys_should_stay_hidden()
    {
        var reserved = new Put("\0akkakv/restore", "1") { IsFromNode = true, WriteId = new WriteIdSource().Next() };
        var before = Watch(A, new WatchKeys("") { IsPrefix = true });
        A.Coordinate(reserved, 250, _ => { });
        _cluster.Wait(100);

        var after = Watch(A, new WatchKeys("") { IsPrefix = true, IncludesExisting = true });

        Assert.NotNull(A.Disk.RowOf("\0akkakv/restore"));
        Assert.All([before, after], watcher => Assert.Empty(watcher.View));
        Assert.IsType<BadRequest>(Watch(A, new WatchKeys(reserved.Key)).Failure);
    }

    [Fact]
    public void Values_should_be_omitted_only_for_the_watchers_that_ask()
    {
        Write(new Put("w/1", "listed"));
        var (full, bare) = (Watch(A, Prefix), Watch(A, Prefix with { OmitsValues = true }));
        Write(new Put("w/2", "changed"));
        _cluster.Wait(100);

        Assert.Equal(["listed", "changed"], full.Values.Values);
        Assert.Equal(["", ""], bare.Values.Values);
    }

    [Fact]
    public void Invalid_requests_should_be_rejected()
    {
        _cluster = Start(WatchShape.Default.Settings with { MaxWatches = 1 });
        var first = Watch(A, Prefix);

        Assert.IsType<KeyTooLarge>(Watch(B, new WatchKeys("")).Failure);
        Assert.IsType<KeyTooLarge>(Watch(B, Prefix with { Key = new byte[KeyLimits.MaximumBytes + 1] }).Failure);
        Assert.IsType<BadRequest>(Watch(B, Prefix, token: "not a token").Failure);
        Assert.IsType<BadRequest>(Watch(B, Prefix with { Key = Encoding.UTF8.GetBytes("x/") }, first.Token).Failure);
        Assert.Equal(new TooManyWatches(1), Watch(A, Prefix).Failure);
        first.Disconnect();
        _cluster.Wait(1);
        Assert.True(Watch(A, Prefix).IsCaughtUp);
    }

    private static Simulation Start(WatchSettings settings, int nodes = 3)
    {
        var cluster = Simulation.With(Faults.None, seed: 1, nodes, isModelled: false, watches: new WatchShape(settings));
        WatchRun.MakeStrong(cluster, "w/strong");
        return cluster;
    }

    private SimWatcher Connect(SimNode node, WatchKeys request, string token = "")
    {
        var watcher = new SimWatcher(_cluster, "watcher", request) { Token = token };
        watcher.Connect(node);
        return watcher;
    }

    private SimWatcher Watch(SimNode node, WatchKeys request, string token = "")
    {
        var watcher = Connect(node, request, token);
        _cluster.RunUntil(() => watcher.IsCaughtUp || watcher.Failure is not null, "the watch was established");
        return watcher;
    }

    private void Write(WriteRequest request, SimNode? at = null) =>
        Assert.IsAssignableFrom<WriteDone>(_cluster.Answer(at ?? B, new Call { Request = request }));

    private string KeyOwnedBy(string prefix, params SimNode[] owners) => Enumerable.Range(0, 1_000).Select(number => $"{prefix}{number}")
        .First(key => owners.All(owner => _cluster.Ring.OwnerIdsOf(_cluster.Ring.PartitionOf(Simulation.TokenOf(key))).Contains(owner.Id)));

    /// <summary>Cuts the links between two groups of nodes.</summary>
    private void Cut(SimNode[] left, SimNode[] right)
    {
        var links = left.SelectMany(one => right.SelectMany(other => new[] { (one, other), (other, one) })).ToList();
        _cluster.Network.Drops = (from, to, _) => links.Contains((from, to));
        foreach (var (from, to) in links) from.Believe(to, isReachable: false);
    }

    private void WriteKeys(int count, int first = 0)
    {
        for (var number = first; number < first + count; number++) Write(new Put($"w/{number}", "1"));
    }

    private void Crash(SimNode node)
    {
        node.Crash();
        foreach (var other in _cluster.Nodes) other.Believe(node, isReachable: false);
    }
}
