using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Single cases of gaps, foreign histories, crashed writers and trims, in simulated time.</summary>
public sealed class JournalRepairTests
{
    private const string Journal = "akka-persistence/journal/";

    private static readonly RepairScope Requested = new(RepairMode.Requested);

    private readonly JournalWorld _world = new(seed: 1) { Settings = LogSeeds.Settings with { AllEvents = true } };
    private readonly HistoryStore _cluster;

    public JournalRepairTests() => _cluster = _world.NewCluster();

    [Fact]
    public void Gap_in_a_live_journal_should_fail_recoveries_and_queries_until_a_repair_is_requested() => _world.Run(async () =>
    {
        var state = await WriteAsync(_cluster, "a", rows: 20);
        var lost = RowsOf(_cluster, "a")[5];
        _cluster.Remove($"{Journal}a/{lost}");
        await Assert.ThrowsAsync<MissingEventsException>(() => _world.NewProcess(_cluster).RecoverAsync("a"));
        await Assert.ThrowsAsync<MissingEventsException>(() => QueryAsync(_cluster, isAll: false));

        var before = _cluster.Keys.ToList();
        var dryRun = await _world.RepairAsync(_cluster, Requested with { IsDryRun = true });
        Assert.Equal(["a"], dryRun![ActorOutcome.Shortened].Examples);
        Assert.Equal(before, _cluster.Keys);

        await _world.RepairAsync(_cluster, Requested);
        Assert.Equal(state.Take((int)lost - 1), await _world.NewProcess(_cluster).RecoverAsync("a"));
        await AssertQueriesAgreeAsync(_cluster, "a", await WriteAsync(_cluster, "a", rows: 20));
    });

    [Fact]
    public void Restore_should_report_a_gap_that_precedes_the_backup_and_keep_the_events_behind_it() => _world.Run(async () =>
    {
        await WriteAsync(_cluster, "a", rows: 20);
        _cluster.Remove($"{Journal}a/{RowsOf(_cluster, "a")[5]}");
        await _world.PassAsync(10_000);
        var target = _world.NewCluster();

        var report = await _world.RestoreAsync(await _world.BackUpAsync(_cluster, 100), target, RestoreKind.IntoEmpty);

        Assert.Equal(["a"], report![ActorOutcome.Damaged].Examples);
        Assert.Equal(RowsOf(_cluster, "a"), RowsOf(target, "a"));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Import_should_not_silently_skip_events_whose_snapshot_the_export_has_missed(bool hasTheirRows) => _world.Run(async () =>
    {
        await TruncateAsync(await WriteAsync(_cluster, "a", rows: 4));
        var state = await WriteAsync(_cluster, "a", rows: 4);
        var early = _cluster.CopySince(_world.Events.Now);
        await TruncateAsync(state);
        state = await WriteAsync(_cluster, "a", rows: 2);
        var export = _cluster.CopySince(_world.Events.Now).Where(key => !IsSnapshot(key.Key)).ToDictionary();
        foreach (var (key, versions) in early.Where(key => hasTheirRows || IsSnapshot(key.Key))) export.TryAdd(key, versions);
        var target = _world.NewCluster();

        var report = await _world.RestoreAsync(new JournalBackup(export, Origin: null), target, RestoreKind.IntoEmpty);

        Assert.Equal(hasTheirRows ? [] : ["a"], report![ActorOutcome.Incomplete].Examples);
        if (hasTheirRows) Assert.Equal(state, await _world.NewProcess(target).RecoverAsync("a"));
        else Assert.Equal(RowsOf(_cluster, "a"), RowsOf(target, "a"));

        async Task TruncateAsync(List<string> saved)
        {
            var process = _world.NewProcess(_cluster);
            await process.SaveSnapshotAsync("a", saved);
            await process.DeleteBeforeSnapshotAsync("a", saved.Count);
        }

        static bool IsSnapshot(string key) => key.Contains("/snapshot/", StringComparison.Ordinal);
    });

    [Fact]
    public void Actor_that_a_restore_reports_for_a_gap_behind_its_head_should_fail_to_recover() => _world.Run(async () =>
    {
        await WriteAsync(_cluster, "a", rows: 10);
        var head = _cluster.VersionsOf($"{Journal}a/head");
        await WriteAsync(_cluster, "a", rows: 5);
        _cluster.Load($"{Journal}a/head", head);
        _cluster.Remove($"{Journal}a/{RowsOf(_cluster, "a")[12]}");
        await _world.PassAsync(10_000);
        var target = _world.NewCluster();

        var report = await _world.RestoreAsync(await _world.BackUpAsync(_cluster, 100), target, RestoreKind.IntoEmpty);

        Assert.Equal(["a"], report![ActorOutcome.Damaged].Examples);
        await Assert.ThrowsAsync<MissingEventsException>(() => _world.NewProcess(target).RecoverAsync("a"));
    });

    [Fact]
    public void Repair_should_find_nothing_in_a_journal_that_is_being_written() => _world.Run(async () =>
    {
        var isStopping = false;
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(async actor =>
        {
            var process = _world.NewProcess(_cluster);
            List<string> state = [];
            while (!isStopping)
            {
                await process.PersistAsync($"a{actor}", state);
                if (!_world.Chance.Of(0.3)) continue;
                await process.SaveSnapshotAsync($"a{actor}", state);
                await process.DeleteBeforeSnapshotAsync($"a{actor}", state.Count);
            }

            Assert.Equal(state, await process.RecoverAsync($"a{actor}"));
        }));
        for (var repair = 0; repair < 20; repair++) Assert.False((await _world.RepairAsync(_cluster, Requested))!.HasChanges);
        isStopping = true;
        await writers;
    });

    [Fact]
    public void Missing_only_should_undo_the_deletion_of_some_rows_of_an_actor_that_has_continued() => _world.Run(async () =>
    {
        await WriteAsync(_cluster, "a", rows: 10);
        var backup = await _world.BackUpAsync(_cluster, 100);
        var state = await WriteAsync(_cluster, "a", rows: 10);
        foreach (var row in RowsOf(_cluster, "a").Take(4)) _cluster.Remove($"{Journal}a/{row}");

        await _world.RestoreAsync(backup, _cluster, RestoreKind.MissingOnly);

        Assert.Equal(state, await _world.NewProcess(_cluster).RecoverAsync("a"));
        await AssertQueriesAgreeAsync(_cluster, "a", state);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restore_into_a_journal_with_another_history_should_never_mix_the_two(bool overwrites) => _world.Run(async () =>
    {
        var backedUp = await WriteAsync(_cluster, "both", rows: 10);
        var onlyBackedUp = await WriteAsync(_cluster, "old", rows: 10);
        var backup = await _world.BackUpAsync(_cluster, 100);
        var target = _world.NewCluster();
        var onlyLive = await WriteAsync(target, "new", rows: 12);
        var live = await WriteAsync(target, "both", rows: 3);

        await _world.RestoreAsync(backup, target, overwrites ? RestoreKind.Overwrite : RestoreKind.MissingOnly);

        await AssertQueriesAgreeAsync(target, "both", overwrites ? backedUp : live);
        await AssertQueriesAgreeAsync(target, "old", onlyBackedUp);
        await AssertQueriesAgreeAsync(target, "new", onlyLive);
    });

    [Fact]
    public void Crash_during_many_persists_should_delay_a_query_by_one_timeout() => _world.Run(async () =>
    {
        var crashed = _world.NewProcess(new WithoutEventRows(_cluster));
        for (var actor = 0; actor < 100; actor++) _ = crashed.PersistAsync($"crashed-{actor}", []);
        await _world.PassAsync(1_000);
        var state = await WriteAsync(_cluster, "a", rows: 1);

        var start = _world.Events.Now;
        var found = await _world.NewProcess(_cluster).QueryAsync(isAll: false, 0, []);
        var first = _world.Events.Now - start;
        await _world.NewProcess(_cluster).QueryAsync(isAll: false, 0, []);
        var waited = TimeSpan.FromMicroseconds(first - (_world.Events.Now - start - first));

        Assert.Equal(state, found.Select(one => one.Event.Manifest));
        // The time is simulated. The second query makes nearly the same requests, without the wait.
        Assert.InRange(waited, _world.Settings.Timeout, 3 * _world.Settings.Timeout);
    });

    [Fact]
    public void Actor_whose_keys_were_deleted_should_start_over_without_being_disturbed_by_its_old_references() => _world.Run(async () =>
    {
        await WriteAsync(_cluster, "a", rows: 20);
        foreach (var key in _cluster.Keys.Where(key => key.StartsWith(Journal, StringComparison.Ordinal)).ToList()) _cluster.Remove(key);

        Assert.Empty(await QueryAsync(_cluster, isAll: false));
        await AssertQueriesAgreeAsync(_cluster, "a", await WriteAsync(_cluster, "a", rows: 30));
    });

    [Fact]
    public void Rows_that_were_deleted_during_a_backup_should_be_removed_after_it() => _world.Run(async () =>
    {
        using var process = _world.NewProcess(_cluster);
        var state = await WriteAsync(_cluster, "a", rows: 5);
        await process.SaveSnapshotAsync("a", state);
        var backup = _world.BackUpAsync(_cluster, 30_000);
        await process.PersistAsync("a", state);
        await process.SaveSnapshotAsync("a", state);
        await process.DeleteBeforeSnapshotAsync("a", state.Count);
        Assert.Empty(await QueryAsync(_cluster, isAll: false));

        await backup;
        Assert.Equal(6, RowsOf(_cluster, "a").Count);
        await _world.PassAsync(10_000);

        string[] left = ["journal/a/head", $"snapshot/a/{state.Count}", "snapshot/a/index"];
        Assert.Equal(left, _cluster.Keys.Select(key => key["akka-persistence/".Length..]).Where(key => key.Contains("/a/", StringComparison.Ordinal)));
    });

    [Fact]
    public void Deletion_should_complete_a_removal_that_was_interrupted() => _world.Run(async () =>
    {
        var state = await WriteAsync(_cluster, "a", rows: 10);
        _cluster.Remove($"{Journal}a/{RowsOf(_cluster, "a")[3]}");
        _cluster.Remove($"{Journal}a/1");

        await _world.NewProcess(_cluster).DeleteBeforeSnapshotAsync("a", state.Count);

        Assert.Empty(RowsOf(_cluster, "a"));
    });

    [Fact]
    public void Trim_should_free_the_index_rows_of_deleted_events_and_lose_no_event_of_an_idle_writer() => _world.Run(async () =>
    {
        var idle = _world.NewProcess(_cluster);
        List<string> idleState = [];
        await idle.PersistAsync("idle", idleState);
        var busy = _world.NewProcess(_cluster);
        await busy.DeleteBeforeSnapshotAsync("busy", (await WriteAsync(_cluster, "busy", rows: 60)).Count);
        var kept = await WriteAsync(_cluster, "kept", rows: 10);
        var trim = await TrimAsync(busy.Requests);
        Assert.Equal(0, trim.RemovedRows);

        await _world.PassAsync((int)IndexTrim.MinimumAge.TotalMilliseconds);
        trim = await TrimAsync(busy.Requests);
        await idle.PersistAsync("idle", idleState);

        Assert.Equal(2 * 59, trim.RemovedRows);
        await AssertQueriesAgreeAsync(_cluster, "idle", idleState);
        await AssertQueriesAgreeAsync(_cluster, "kept", kept);
        Assert.Equal(kept.Count, (await busy.QueryAsync(isAll: false, after: 50, [])).Count(found => found.PersistenceId == "kept"));
    });

    [Fact]
    public void Repair_should_fail_if_a_row_that_needs_new_offsets_rejects_them() => _world.Run(async () =>
    {
        await WriteAsync(_cluster, "old", rows: 5);
        var target = _world.NewCluster();
        await WriteAsync(target, "new", rows: 12);
        foreach (var key in _cluster.Keys.Where(key => key.StartsWith($"{Journal}old/", StringComparison.Ordinal)))
            target.Load(key, _cluster.VersionsOf(key));
        var requests = _world.NewProcess(new RejectingPuts(target, $"{Journal}old/1")).Requests;
        var repair = new JournalRepair(requests, _world.Settings, Requested, [], _world.Chance.Guid);

        await Assert.ThrowsAsync<JournalInUseException>(() => repair.RunAsync(target.Now, default));
    });

    [Fact]
    public void Trim_should_keep_the_rows_whose_merged_row_is_rejected() => _world.Run(async () =>
    {
        await _world.NewProcess(_cluster).DeleteBeforeSnapshotAsync("busy", (await WriteAsync(_cluster, "busy", rows: 10)).Count);
        var kept = await WriteAsync(_cluster, "kept", rows: 3);
        await _world.PassAsync((int)IndexTrim.MinimumAge.TotalMilliseconds);

        var rejected = await TrimAsync(_world.NewProcess(new RejectingPuts(_cluster, "akka-persistence/tag/", "akka-persistence/all/")).Requests);
        var repeated = await TrimAsync(_world.NewProcess(_cluster).Requests);

        Assert.Equal((0, 2 * 9), (rejected.RemovedRows, repeated.RemovedRows));
        await AssertQueriesAgreeAsync(_cluster, "kept", kept);
    });

    private static List<long> RowsOf(HistoryStore cluster, string id) =>
    [
        .. cluster.Keys.Where(key => key.StartsWith($"{Journal}{id}/", StringComparison.Ordinal))
            .Select(key => LogKey.Parse(Encoding.UTF8.GetBytes(key))?.Number).OfType<long>().Order(),
    ];

    private async Task<IndexTrim> TrimAsync(PersistenceRequests requests)
    {
        var trim = new IndexTrim(requests, _world.Settings);
        var lease = new TrimLease(requests, _world.Settings, _world.Chance.Guid(), () => _cluster.Now);
        Assert.True(await trim.TryRunAsync(lease, TimeSpan.Zero, () => _cluster.Now, default));
        return trim;
    }

    private async Task<List<string>> WriteAsync(HistoryStore cluster, string id, int rows)
    {
        var process = _world.NewProcess(cluster);
        var state = await process.RecoverAsync(id);
        for (var row = 0; row < rows; row++) await process.PersistAsync(id, state);
        return state;
    }

    private Task<List<FoundEvent>> QueryAsync(HistoryStore cluster, bool isAll, params string[] ids) =>
        _world.NewProcess(cluster).QueryAsync(isAll, 0, ids);

    private async Task AssertQueriesAgreeAsync(HistoryStore cluster, string id, List<string> state)
    {
        Assert.Equal(state, await _world.NewProcess(cluster).RecoverAsync(id));
        foreach (var isAll in new[] { false, true })
        {
            var found = await QueryAsync(cluster, isAll, id);
            Assert.Equal(state, found.Where(one => one.PersistenceId == id).Select(one => one.Event.Manifest));
        }
    }

    /// <summary>A process that dies after it has appended its references: the rows with its events are never sent.</summary>
    private sealed class WithoutEventRows(IKeyValueStore store) : IKeyValueStore
    {
        public Task WhenServing => store.WhenServing;

        public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
            request is Put put && put.Key.Span.IndexOf("/journal/"u8) >= 0 && JournalRow.Decode(put.Value).Entry is not null
                ? new TaskCompletionSource<ClientReply>().Task
                : store.SendAsync(request, cancellationToken);

        public Task<System.Collections.Immutable.ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
            store.ReadAsync(gets, cancellationToken);

        public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => store.ScanAsync(scan, cancellationToken);
    }

    /// <summary>Responds as strong keys do if somebody else has written them first.</summary>
    private sealed class RejectingPuts(IKeyValueStore store, params string[] prefixes) : IKeyValueStore
    {
        public Task WhenServing => store.WhenServing;

        public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
            request is Put && prefixes.Any(prefix => request.Key.Span.StartsWith(Encoding.UTF8.GetBytes(prefix)))
                ? Task.FromResult<ClientReply>(new PreconditionFailed("", ""))
                : store.SendAsync(request, cancellationToken);

        public Task<System.Collections.Immutable.ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
            store.ReadAsync(gets, cancellationToken);

        public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => store.ScanAsync(scan, cancellationToken);

        public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) => store.ListAsync(list, cancellationToken);
    }
}
