using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>What the watcher of a prefix receives through restarts, ring changes and long pauses, with and without a feed.</summary>
public sealed class FeedScenarios
{
    private const int Keys = 40;

    private static readonly WatchKeys Prefix = new("w/") { IsPrefix = true };

    private readonly Simulation _cluster =
        Simulation.With(Faults.None, seed: 1, 3, spares: 3, isModelled: false, watches: WatchShape.Default with { PageKeys = 8 });

    public FeedScenarios()
    {
        for (var number = 0; number < Keys; number++) Write(new Put($"w/{number}", "old"));
    }

    private SimNode[] Founders => [.. _cluster.Nodes.Take(3)];

    private SimNode[] Spares => [.. _cluster.Nodes.Skip(3)];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Rolling_restart_should_deliver_only_the_changes(bool crashes)
    {
        var watcher = Watch(Prefix);
        foreach (var (index, node) in Founders.Index())
        {
            Stop(node, crashes);
            Write(new Delete($"w/{index}"));
            Start(node);
            if (!watcher.IsConnected) watcher.Connect(Founders[(index + 1) % 3]);
            _cluster.Wait(3_000);
        }

        Assert.Equal(["w/0", "w/1", "w/2"], KeysOf(watcher).Distinct());
        Assert.All(watcher.Events, next => Assert.True(next is KeyDeleted or WatchCaughtUp));
    }

    [Fact]
    public void Joins_leaves_and_rules_for_other_prefixes_should_deliver_nothing()
    {
        var watcher = Watch(Prefix);

        Change([.. Spares.Select(spare => new JoinEdit(SimMoves.CardOf(spare)))]);
        watcher.Connect(Spares[0]);
        _cluster.Wait(100);
        Change([.. Founders.Select(node => new LeaveEdit(node.Name))]);
        Change([new RuleEdit([.. "other/"u8], ConflictPolicy.LastWriteWins)]);
        Write(new Put("w/1", "new"));
        _cluster.Wait(100);

        Assert.Equal(["w/1"], KeysOf(watcher));
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Fact]
    public void Canceled_joins_should_not_count_as_lost_logs()
    {
        var watcher = Watch(Prefix);
        watcher.Disconnect();
        var joining = RingChange.Apply(_cluster.Ring.Document, [.. Spares.Select(spare => new JoinEdit(SimMoves.CardOf(spare)))]);
        _cluster.Moves.Decide(joining);
        _cluster.Moves.Decide(RingChange.Cancelled(joining));
        _cluster.Settle();
        Write(new Put("w/1", "new"));

        watcher.Connect(Founders[1]);
        _cluster.Wait(1_000);

        Assert.Equal(["w/1"], KeysOf(watcher));
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Theory]
    [InlineData(3_600, false)]
    [InlineData(20, true)]
    public void Owners_that_were_down_when_a_watch_began_should_cause_a_reset_only_if_their_feed_is_trimmed(int retentionSeconds, bool isReset)
    {
        var cluster = Simulation.With(Faults.None, seed: 1, 7, isModelled: false, watches: WatchShape.Default);
        var owners = cluster.Ring.OwnerIdsOf(cluster.Ring.PartitionOf(Simulation.TokenOf("w/new"))).Select(cluster.NodeOf).ToList();
        var server = cluster.Nodes.Except(owners).First();
        WatchRun.DeclareFeed(cluster, "w/", TimeSpan.FromSeconds(retentionSeconds));
        for (var number = 0; number < Keys; number++) Assert.IsType<Written>(cluster.Answer(server, new Call { Request = new Put($"w/{number}", "old") }));
        cluster.Wait(10_000);
        foreach (var owner in owners) owner.Crash();
        Believe(isReachable: false);
        var watcher = new SimWatcher(cluster, "watcher", Prefix);
        watcher.Connect(server);
        cluster.RunUntil(() => watcher.IsCaughtUp, "the watch was established");
        watcher.Disconnect();

        foreach (var owner in owners) owner.Start();
        Believe(isReachable: true);
        cluster.Wait(1_000);
        Assert.IsType<Written>(cluster.Answer(server, new Call { Request = new Put("w/new", "new") }));
        cluster.Wait(30_000);
        watcher.Connect(server);
        cluster.Wait(3_000);

        Assert.Equal(isReset, watcher.Events.OfType<WatchReset>().Any());
        Assert.Equal((isReset ? Keys + 1 : 1, "new"), (KeysOf(watcher).Count, watcher.Values["w/new"]));

        void Believe(bool isReachable)
        {
            foreach (var (node, owner) in cluster.Nodes.SelectMany(node => owners.Select(owner => (node, owner)))) node.Believe(owner, isReachable);
        }
    }

    [Fact]
    public void Token_of_a_feed_should_resume_after_all_nodes_were_killed_and_then_replaced()
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromHours(1));
        var watcher = Watch(Prefix);
        watcher.Disconnect();
        _cluster.Wait(200_000);
        for (var number = 0; number < 20; number++) Write(number % 2 == 0 ? new Put($"w/{number}", "new") : new Delete($"w/{number}"));

        foreach (var node in Founders) Stop(node, crashes: true);
        foreach (var node in Founders) Start(node);
        Change([.. Founders.Zip(Spares, (node, spare) => new ReplaceEdit(node.Id, SimMoves.CardOf(spare), IsLost: false))]);
        foreach (var node in Founders) node.Retire();
        Write(new Put("w/20", "new"));
        _cluster.Wait(200_000);
        watcher.Connect(Spares[1]);
        _cluster.Wait(1_000);

        Assert.Equal(Enumerable.Range(0, 21).Select(number => $"w/{number}").Order(), KeysOf(watcher).Order());
        Assert.Equal((true, 11), (watcher.IsCaughtUp, watcher.Values.Count));
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Theory]
    [InlineData(200, false)]
    [InlineData(400, true)]
    public void Consumer_should_be_reset_only_if_a_change_has_left_the_retention(int pauseSeconds, bool isReset)
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromMinutes(5));
        var watcher = Watch(Prefix);
        watcher.Disconnect();
        _cluster.Wait(600_000);
        Write(new Delete("w/1"));
        _cluster.Wait(pauseSeconds * 1_000);

        watcher.Connect(Founders[1]);
        _cluster.Wait(1_000);

        Assert.Equal(isReset ? [new WatchReset(WatchResetReason.TokenExpired)] : [], watcher.Events.OfType<WatchReset>());
        Assert.Equal(isReset ? Keys - 1 : 1, KeysOf(watcher).Count);
        Assert.All(Founders, node => Assert.Equal(isReset, node.Watches!.Log.FeedSizes.Single().Bytes == 0));
    }

    [Fact]
    public void Feed_should_stay_within_its_size_limit()
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromHours(1), Feed.MinimumLimitBytes);
        var key = $"w/{new string('k', 1_000)}";

        for (var count = 0; count < 1_100; count++) Write(new Put(key + (count % 10), "1") { W = Consistency.All });
        _cluster.Wait(2_000);

        Assert.All(Founders, node =>
            Assert.InRange(node.Watches!.Log.FeedSizes.Single().Bytes, Feed.MinimumLimitBytes * 9 / 10, Feed.MinimumLimitBytes));
    }

    [Fact]
    public void Key_that_changed_many_times_should_be_delivered_once()
    {
        var watcher = Watch(Prefix);
        watcher.Disconnect();
        for (var count = 0; count < 100; count++) Write(new Put($"w/{count % 20}", $"{count}"));

        watcher.Connect(Founders[1]);
        _cluster.Wait(1_000);

        Assert.Equal((true, 20), (watcher.IsCaughtUp, KeysOf(watcher).Count));
    }

    [Fact]
    public void Listing_of_the_existing_keys_should_resume_where_it_stopped()
    {
        var watcher = new SimWatcher(_cluster, "watcher", Prefix with { IncludesExisting = true }) { Delay = () => 1_000_000 };
        watcher.Connect(Founders[0]);
        _cluster.Wait(1_500);
        var first = Assert.Single(KeysOf(watcher).Take(1));
        Write(new Delete(first));

        watcher.Delay = () => 100;
        watcher.Connect(Founders[1]);
        _cluster.Wait(1_000);

        Assert.Equal((true, Keys - 1, Keys + 1), (watcher.IsCaughtUp, watcher.Values.Count, KeysOf(watcher).Count));
    }

    [Fact]
    public void Parts_should_divide_the_keys()
    {
        var parts = Enumerable.Range(0, 3).Select(part => Watch(Prefix with { IncludesExisting = true, Part = new KeyPart(part, 3) })).ToList();
        parts[0].Disconnect();

        for (var number = 0; number < Keys; number++) Write(new Put($"w/{number}", "new"));
        parts[0].Connect(Founders[2]);
        _cluster.Wait(1_000);

        Assert.Equal(2 * Keys, parts.Sum(part => KeysOf(part).Count));
        Assert.Equal(Keys, parts.SelectMany(part => part.Values).Count(entry => entry.Value == "new"));
    }

    [Fact]
    public void Value_that_expired_during_a_pause_should_be_reported()
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromHours(1));
        var watcher = Watch(Prefix);
        Write(new Put("w/short", "1") { TimeToLive = TimeSpan.FromSeconds(5) });
        _cluster.Wait(100);
        watcher.Disconnect();
        _cluster.Wait(300_000);
        Write(new Put("other", "1"));

        watcher.Connect(Founders[1]);
        _cluster.Wait(2_000);

        Assert.Null(watcher.View["w/short"]);
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Theory]
    [InlineData("w/")]
    [InlineData("")]
    public void Resuming_should_read_only_the_keys_that_have_expired(string feed)
    {
        for (var number = 0; number < 10 * Keys; number++) Write(new Put($"w/long{number}", "old") { TimeToLive = TimeSpan.FromHours(1) });
        WatchRun.DeclareFeed(_cluster, feed, TimeSpan.FromHours(1));
        foreach (var node in Founders) node.Disk.Keys!.CompletesFields = true;
        for (var number = 0; number < 20; number++) Write(new Put($"w/missed{number}", "1") { TimeToLive = TimeSpan.FromSeconds(30 + number) });
        Write(new Put("w/later", "1") { TimeToLive = TimeSpan.FromSeconds(100) });
        Write(new Put("x/other", "1") { TimeToLive = TimeSpan.FromSeconds(30) });
        var watcher = Watch(Prefix with { IncludesExisting = true });
        watcher.Disconnect();
        watcher.Events.Clear();
        _cluster.Wait(60_000);

        watcher.Connect(Founders[1]);
        _cluster.Wait(1_000);
        Assert.Equal(Enumerable.Range(0, 20).Select(number => $"w/missed{number}"), KeysOf(watcher));
        _cluster.Wait(30_000);

        Assert.Equal(["w/later"], KeysOf(watcher).Skip(20));
        Assert.Null(watcher.View["w/later"]);
        // A part of a feed is listed for four pages before it counts as large.
        Assert.Equal(22 + (feed.Length == 0 ? 32 : 0), Founders[1].Watches!.Reads);
    }

    [Fact]
    public void Slow_consumer_should_receive_more_missed_expiries_than_the_buffer_holds_once_each()
    {
        var shape = WatchShape.Default with { PageKeys = 8, Settings = WatchShape.Default.Settings with { BufferBytes = 3_000 } };
        var cluster = Simulation.With(Faults.None, seed: 1, 3, isModelled: false, watches: shape);
        WatchRun.DeclareFeed(cluster, "w/", TimeSpan.FromHours(1));
        foreach (var node in cluster.Nodes) node.Disk.Keys!.CompletesFields = true;
        for (var number = 0; number < Keys; number++)
            cluster.Answer(cluster.Nodes[0], new Call { Request = new Put($"w/{number}", "1") { TimeToLive = TimeSpan.FromSeconds(10 + number) } });
        var watcher = new SimWatcher(cluster, "watcher", Prefix with { IncludesExisting = true });
        watcher.Connect(cluster.Nodes[0]);
        cluster.Wait(5_000);
        watcher.Disconnect();
        watcher.Events.Clear();
        cluster.Wait(60_000);

        watcher.Delay = () => 1_000_000;
        watcher.Connect(cluster.Nodes[1]);
        cluster.Wait(2_500);
        Assert.InRange(KeysOf(watcher).Count, 1, Keys - 1);
        watcher.Connect(cluster.Nodes[2]);
        cluster.Wait(10_000);

        Assert.Equal(Enumerable.Range(0, Keys).Select(number => $"w/{number}"), KeysOf(watcher));
        Assert.Empty(watcher.Values);
    }

    [Fact]
    public void Log_on_a_member_that_is_down_should_not_count_as_lost()
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromHours(1));
        Change([.. Spares.Select(spare => new JoinEdit(SimMoves.CardOf(spare)))]);
        var watcher = Watch(Prefix);
        watcher.Disconnect();
        Change([new LeaveEdit(Spares[0].Name)]);
        var heir = _cluster.Members.Single(node => node.Disk.All.Any(row =>
            ChangeRows.Contains(row.Key) && ChangeRows.ReadKey(row.Key).Origin == Spares[0].Id));
        Stop(heir, crashes: true);

        watcher.Connect(_cluster.Members.First(node => node.IsUp));
        _cluster.Wait(20_000);

        var token = ResumeToken.Parse(watcher.Token, _cluster.Ring.Document.ClusterId, new KeyFilter(Prefix.Key, IsPrefix: true));
        Assert.True(watcher.IsCaughtUp);
        Assert.Empty(Assert.IsType<PrefixToken>(token).Gaps);
    }

    [Fact]
    public void Value_that_expired_and_was_purged_during_a_pause_should_be_reported()
    {
        WatchRun.DeclareFeed(_cluster, "w/", TimeSpan.FromHours(3));
        var watcher = Watch(Prefix);
        Write(new Put("w/short", "1") { TimeToLive = TimeSpan.FromSeconds(30), W = Consistency.All });
        // The token passes the put, so that only the purge is in the logs after it.
        _cluster.Wait(17_000);
        watcher.Disconnect();
        _cluster.Wait((int)ClockMonitor.DropAfterMilliseconds + 60_000);
        new FaultSchedule(_cluster).ExchangeClocks();
        _cluster.Wait(10_000);
        foreach (var node in Founders) node.Purger.RemovesExpired = true;
        WatchRun.Purge(_cluster, "w/short");
        Assert.All(Founders, node => Assert.Null(node.Disk.RowOf(RowKey.Of("w/short"u8))));
        Assert.Equal("1", watcher.Values["w/short"]);

        watcher.Connect(Founders[1]);
        _cluster.Wait(2_000);

        Assert.Null(watcher.View["w/short"]);
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    [Fact]
    public void Watch_should_depend_only_on_its_own_data_center_and_resume_in_the_other()
    {
        var cluster = Simulation.With(Faults.None, seed: 1, 6, isModelled: false, watches: WatchShape.Default, dataCenters: 2);
        var home = cluster.Nodes.Where(node => node.DataCenter == cluster.Nodes[0].DataCenter).ToList();
        var away = cluster.Nodes.Except(home).ToList();
        var watcher = new SimWatcher(cluster, "watcher", Prefix);
        watcher.Connect(home[0]);
        cluster.Wait(1_000);
        foreach (var node in away) node.Crash();
        foreach (var (node, lost) in home.SelectMany(node => away.Select(lost => (node, lost)))) node.Believe(lost, isReachable: false);

        Assert.IsType<Written>(cluster.Answer(home[1], new Call { Request = new Put("w/1", "1") }));
        watcher.Connect(home[2]);
        cluster.Wait(2_000);
        Assert.Equal((true, "1"), (watcher.IsCaughtUp, watcher.Values["w/1"]));

        foreach (var node in away) node.Start();
        foreach (var (node, lost) in home.SelectMany(node => away.Select(lost => (node, lost)))) node.Believe(lost, isReachable: true);
        watcher.Disconnect();
        cluster.Wait(2_000);
        Assert.IsType<Written>(cluster.Answer(away[1], new Call { Request = new Put("w/2", "2") }));
        watcher.Connect(away[0]);
        cluster.Wait(2_000);
        Assert.Equal((true, "2"), (watcher.IsCaughtUp, watcher.Values["w/2"]));
        Assert.Empty(watcher.Events.OfType<WatchReset>());
    }

    private static List<string> KeysOf(SimWatcher watcher) =>
    [
        .. watcher.Events.Where(next => next is KeyChanged or KeyDeleted)
            .Select(next => System.Text.Encoding.UTF8.GetString((next is KeyChanged changed ? changed.Key : ((KeyDeleted)next).Key).Span)),
    ];

    private SimWatcher Watch(WatchKeys request)
    {
        var watcher = new SimWatcher(_cluster, "watcher", request);
        watcher.Connect(Founders[0]);
        _cluster.RunUntil(() => watcher.IsCaughtUp, "the watch was established");
        // An idle watcher receives a current token with the next progress report.
        _cluster.Wait(17_000);
        return watcher;
    }

    private void Write(WriteRequest request) =>
        Assert.IsAssignableFrom<WriteDone>(_cluster.Answer(_cluster.Members.First(node => node.IsUp), new Call { Request = request }));

    private void Change(RingEdit[] edits)
    {
        _cluster.Moves.Decide(RingChange.Apply(_cluster.Ring.Document, edits));
        _cluster.Settle();
        _cluster.Wait(2_000);
    }

    private void Stop(SimNode node, bool crashes)
    {
        if (crashes) node.Crash();
        else node.StopCleanly();
        foreach (var other in _cluster.Nodes) other.Believe(node, isReachable: false);
    }

    private void Start(SimNode node)
    {
        node.Start();
        foreach (var other in _cluster.Nodes) other.Believe(node, isReachable: true);
    }
}
