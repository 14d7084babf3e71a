using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A change log on two real stores.</summary>
public sealed class ChangeLogTests : IAsyncLifetime
{
    private static readonly ReplicaId Self = new(7);

    private static readonly WatchSettings Settings = new()
    {
        MaxWatches = 1,
        BufferBytes = 1,
        LogBytes = 2_000,
        MaxExpiries = 1,
        ResumeWindow = TimeSpan.FromMinutes(2),
        ProgressInterval = TimeSpan.FromSeconds(15),
    };

    private readonly FakeTimeProvider _time = new();
    private readonly Queue<Func<Task>> _background = new();
    private readonly IStorageEngine[] _stores;
    private ChangeLog _log;

    public ChangeLogTests()
    {
        var files = new FaultInjectionFileSystem();
        _stores = [.. Enumerable.Range(0, 2).Select(store => LsmStore.Open($"/store-{store}", new StorageOptions(), files, TimeProvider.System))];
        _log = Open(start: 1);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var store in _stores) await store.DisposeAsync();
    }

    [Fact]
    public async Task Held_poll_should_receive_each_matching_change_once()
    {
        var start = await SubscribeAsync(1, "a", "ab");
        var replies = new List<ReplicaReply>();
        _log.Handle(new ChangePoll(1, start), replies.Add);
        await CommitAsync(0, "b");
        Assert.Empty(replies);

        await CommitAsync(0, "abc", "b", "a");

        Assert.Equal(["abc", "a"], KeysOf(Assert.IsType<ChangeBatch>(Assert.Single(replies)).Changes));
        Assert.Equal(["abc", "a"], KeysOf((await ReadAsync("a", start)).Changes));
    }

    [Fact]
    public async Task Joining_member_should_neither_become_an_owner_nor_hand_over_before_its_coverage_is_durable()
    {
        var ring = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
        var joining = ring.Members[0] with { Name = "joining", ReplicaId = Self, Port = 7, State = RingMemberState.Joining };
        _log.UseRing(new Ring(ring with { Members = ring.Members.Add(joining) }));

        Assert.True(_log.DelaysJoin);
        Assert.IsType<ReplicaRefusal>(await AskAsync(new ChangeExport(default)));

        Assert.False(_log.DelaysJoin);
        var rows = Assert.IsType<ExportedChanges>(await AskAsync(new ChangeExport(default))).Rows;
        Assert.Equal([ChangeRows.StateJournal, ChangeRows.CoverageJournal], rows.Select(row => ChangeRows.ReadKey(row.Key.Span).Journal));
    }

    [Fact]
    public async Task Changes_should_be_sent_again_until_they_are_acknowledged()
    {
        var start = await SubscribeAsync(1, "a");
        await CommitAsync(0, "a1");
        var first = Assert.IsType<ChangeBatch>(await AskAsync(new ChangePoll(1, start)));
        await CommitAsync(1, "a2");

        Assert.Equal(2, Assert.IsType<ChangeBatch>(await AskAsync(new ChangePoll(1, start))).Changes.Length);
        Assert.Equal(["a2"], KeysOf(Assert.IsType<ChangeBatch>(await AskAsync(new ChangePoll(1, first.Through))).Changes));
    }

    [Fact]
    public async Task Commits_of_different_stores_should_be_published_in_order()
    {
        var start = await SubscribeAsync(1, "a");
        var slow = _log.Begin(new Keys(["a1"]), new WriteBatch());
        var replies = new List<ReplicaReply>();
        _log.Handle(new ChangePoll(1, start), replies.Add);

        await CommitAsync(1, "a2");
        Assert.Empty(replies);
        _log.Publish(slow);

        Assert.Equal(["a1", "a2"], KeysOf(Assert.IsType<ChangeBatch>(await AskAsync(new ChangePoll(1, start))).Changes));
    }

    [Fact]
    public void Subscription_should_wait_for_the_commits_in_flight()
    {
        var commit = _log.Begin(new Keys(["a1"]), new WriteBatch());
        var replies = new List<ReplicaReply>();

        _log.Handle(new ChangeSubscribe(1, 1, [new KeyFilter(Bytes("a"), IsPrefix: true)], []), replies.Add);
        Assert.Empty(replies);
        _log.Publish(commit);

        Assert.IsType<ChangeSubscribed>(Assert.Single(replies));
    }

    [Fact]
    public async Task Busy_prefix_should_overflow_without_affecting_a_quiet_one()
    {
        var (busy, quiet) = (await SubscribeAsync(1, "busy"), await SubscribeAsync(2, "quiet"));

        for (var number = 0; number < 100; number++) await CommitAsync(number % 2, $"busy{number}");
        await CommitAsync(0, "quiet2", "quiet1");
        await SweepAsync(TimeSpan.FromSeconds(1));

        Assert.IsType<ReplicaRefusal>(await AskAsync(new ChangePoll(1, busy)));
        var rest = await ReadAsync("busy", busy);
        Assert.True(rest.HasGap);
        Assert.InRange(rest.Changes.Length, 15, 25);
        var page = await ReadAsync("quiet", quiet);
        Assert.False(page.HasGap);
        Assert.Equal(["quiet2", "quiet1"], KeysOf(page.Changes));
    }

    [Fact]
    public async Task Log_should_be_deleted_after_a_silent_session_and_the_resume_window()
    {
        var start = await SubscribeAsync(1, "a");
        await SweepAsync(TimeSpan.FromMilliseconds(ChangeSessions.TimeoutMilliseconds));
        await CommitAsync(1, "a1");
        Assert.IsType<ReplicaRefusal>(await AskAsync(new ChangePoll(1, start)));
        Assert.Single((await ReadAsync("a", start)).Changes);

        await SweepAsync(TimeSpan.FromMinutes(2));
        await SweepAsync(TimeSpan.FromSeconds(1));

        Assert.False(_log.NeedsSweep);
        Assert.Empty(_stores[1].Scan(default, default));
        await SubscribeAsync(2, "a");
        Assert.True((await ReadAsync("a", start + 1)).HasGap);
    }

    [Theory]
    [InlineData(2, 1, false)]
    [InlineData(3, 1, true)]
    [InlineData(2, 5, true)]
    public async Task Log_should_continue_after_a_restart_unless_a_start_or_a_store_is_missing(ulong nextStart, ulong storesHash, bool hasGap)
    {
        var start = await SubscribeAsync(1, "a");
        await CommitAsync(1, "a1");

        _log = Open(nextStart, storesHash);
        await CommitAsync(0, "a2");
        await SubscribeAsync(1, "a");

        var page = await ReadAsync("a", start);
        Assert.Equal(hasGap, page.HasGap);
        if (!hasGap) Assert.Equal(["a1", "a2"], KeysOf(page.Changes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Discarded_changes_should_be_reported_as_a_gap(bool restarts)
    {
        var start = await SubscribeAsync(1, "a");
        await CommitAsync(1, "a1");

        var discarded = _log.DiscardAsync();
        await RunBackgroundAsync();
        await discarded;
        await _stores[1].DropRangeAsync(ChangeRows.Start, ChangeRows.End);
        var later = await SubscribeAsync(2, "a");
        await CommitAsync(1, "a2");
        if (restarts) _log = Open(start: 2);

        Assert.True((await ReadAsync("a", start)).HasGap);
        var page = await ReadAsync("a", later);
        Assert.Equal((false, "a2"), (page.HasGap, Assert.Single(KeysOf(page.Changes))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Feed_should_serve_a_read_when_the_watched_prefix_is_retired(bool isDuringRead)
    {
        var feed = new Feed(Id: 2, Prefix: [], TimeSpan.FromHours(1), Feed.MinimumLimitBytes);
        _log.UseRing(new Ring(Rings.Of(Self, new(8), new(9)) with { Feeds = [feed] }));
        var start = await SubscribeAsync(1, "a");
        await CommitAsync(0, "a1", "b1");
        await SweepAsync(TimeSpan.FromMilliseconds(ChangeSessions.TimeoutMilliseconds));
        _time.Advance(Settings.ResumeWindow);

        if (!isDuringRead) _log.Sweep();
        var replies = new List<ReplicaReply>();
        _log.Handle(new ChangeRead(Bytes("a"), Self, start, long.MaxValue, Limit: 10), replies.Add);
        if (isDuringRead) _log.Sweep();
        await RunBackgroundAsync();

        var page = Assert.IsType<ChangePage>(Assert.Single(replies));
        Assert.Equal((false, "a1"), (page.HasGap, Assert.Single(KeysOf(page.Changes))));
    }

    [Fact]
    public async Task Ingestion_of_a_watched_key_should_be_refused()
    {
        await SubscribeAsync(1, "a");

        Assert.Null(_log.TryBeginUnlogged([Bytes("b"), Bytes("a1")]));
        Assert.NotNull(_log.TryBeginUnlogged([Bytes("b")]));
    }

    private static ReadOnlyMemory<byte> Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static IEnumerable<string> KeysOf(IEnumerable<CommittedChange> changes) => changes.Select(change => Encoding.UTF8.GetString(change.Key.Span));

    private ChangeLog Open(ulong start, ulong storesHash = 1) => new(
        new ChangeLogEnvironment(Self, Settings, _time, new ChangeStore([.. _stores]), start, storesHash) { RunInBackground = _background.Enqueue },
        ring: null);

    private async Task<long> SubscribeAsync(ulong session, params string[] prefixes) => Assert.IsType<ChangeSubscribed>(
        await AskAsync(new ChangeSubscribe(session, 1, [.. prefixes.Select(prefix => new KeyFilter(Bytes(prefix), IsPrefix: true))], []))).Position;

    private async Task<ChangePage> ReadAsync(string prefix, long after) =>
        Assert.IsType<ChangePage>(await AskAsync(new ChangeRead(Bytes(prefix), Self, after, long.MaxValue, Limit: 1_000)));

    private async Task CommitAsync(int store, params string[] keys)
    {
        var batch = new WriteBatch();
        var commit = _log.Begin(new Keys(keys), batch);
        if (batch.Count > 0) await _stores[store].CommitAsync(batch);
        _log.Publish(commit);
    }

    private Task SweepAsync(TimeSpan after)
    {
        _time.Advance(after);
        _log.Sweep();
        return RunBackgroundAsync();
    }

    private async Task<ReplicaReply?> AskAsync(ChangeRequest request)
    {
        ReplicaReply? response = null;
        _log.Handle(request, reply => response = reply);
        await RunBackgroundAsync();
        return response;
    }

    private async Task RunBackgroundAsync()
    {
        while (_background.TryDequeue(out var work)) await work();
    }

    private sealed class Keys(string[] keys) : IChangedKeys
    {
        public IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Changes() => keys.Select(key => (Bytes(key), 1UL));
    }
}
