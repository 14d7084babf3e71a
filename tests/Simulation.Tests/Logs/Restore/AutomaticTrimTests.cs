using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Automatic trims and their lease, in simulated time.</summary>
public sealed class AutomaticTrimTests
{
    private static readonly PersistenceSettings Hourly = LogSeeds.Settings with { TrimInterval = TimeSpan.FromHours(1) };

    private readonly List<Exception> _failures = [];
    private JournalWorld _world = null!;
    private HistoryStore _cluster = null!;

    private int IndexRows => _cluster.Keys.Count(key => key.Contains("/tag/", StringComparison.Ordinal) && char.IsDigit(key[^1]));

    [Fact]
    public void Processes_should_trim_once_in_each_interval_and_keep_every_readable_event() => Run(1, Hourly, async () =>
    {
        var (first, second) = (NewProcess(), NewProcess());
        var (a, b) = (await WriteAsync(first, "a"), await WriteAsync(second, "b"));
        var kept = await WriteAsync(first, "kept");
        var before = await ReadAsync("kept");
        await Task.WhenAll(first.DeleteBeforeSnapshotAsync("a", a.Count), second.DeleteBeforeSnapshotAsync("b", b.Count));

        await PassAsync(minutes: 75);
        Assert.Equal(1 + 20, IndexRows);
        Assert.Equal(kept, before.Select(found => found.Name));
        Assert.Equal(before, await ReadAsync("kept"));

        await PassAsync(minutes: 120);
        await first.DeleteBeforeSnapshotAsync("c", (await WriteAsync(first, "c")).Count);
        await WriteAsync(first, "last");
        await PassAsync(minutes: 6);
        Assert.Equal(1 + 20 + 1 + 20, IndexRows);

        await second.DeleteBeforeSnapshotAsync("kept", kept.Count);
        await PassAsync(minutes: 30);
        Assert.Equal(1 + 20 + 1 + 20, IndexRows);
        await PassAsync(minutes: 40);
        Assert.Equal(1 + 20, IndexRows);
        Assert.Empty(_failures);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Trim_should_not_run_if_it_is_off_or_quorums_do_not_overlap(bool isOff) =>
        Run(1, isOff ? Hourly with { TrimInterval = null } : Hourly with { Read = Consistency.One }, async () =>
        {
            var process = NewProcess();
            await process.DeleteBeforeSnapshotAsync("a", (await WriteAsync(process, "a")).Count);

            await PassAsync(minutes: 120);

            Assert.Equal(20, IndexRows);
        });

    [Fact]
    public void At_most_one_of_several_claimants_should_get_the_lease()
    {
        for (var seed = 1; seed <= 200; seed++)
        {
            Run(seed, Hourly, async () =>
            {
                var results = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => NewLease().TryAcquireAsync(TimeSpan.Zero, default)));
                Assert.True(results.Count(isHeld => isHeld) <= 1, $"Seed {seed} has several holders.");
            });
        }
    }

    [Fact]
    public void Paused_holder_should_stop_after_another_has_trimmed() => Run(1, Hourly, async () =>
    {
        var (paused, next) = (NewLease(), NewLease());
        Assert.True(await paused.TryAcquireAsync(TimeSpan.Zero, default));
        await PassAsync(minutes: 4);
        await paused.KeepAsync(default);
        await PassAsync(minutes: 4);
        Assert.False(await next.TryAcquireAsync(TimeSpan.Zero, default));

        await PassAsync(minutes: 2);
        Assert.True(await next.TryAcquireAsync(TimeSpan.Zero, default));
        await next.ReleaseAsync(default);

        await Assert.ThrowsAsync<AkkaKvException>(() => paused.KeepAsync(default));
    });

    private static async Task<List<string>> WriteAsync(JournalProcess process, string id)
    {
        List<string> state = [];
        for (var row = 0; row < 20; row++) await process.PersistAsync(id, state);
        return state;
    }

    private void Run(int seed, PersistenceSettings settings, Func<Task> scenario)
    {
        _world = new JournalWorld(seed) { Settings = settings };
        _cluster = _world.NewCluster();
        _world.Run(scenario);
    }

    private JournalProcess NewProcess()
    {
        var process = _world.NewProcess(_cluster);
        process.TrimAutomatically(() => _cluster.Now, _failures.Add);
        return process;
    }

    private TrimLease NewLease() => new(_world.NewProcess(_cluster).Requests, _world.Settings, _world.Chance.Guid(), () => _cluster.Now);

    private Task PassAsync(int minutes) => _world.PassAsync(minutes * 60_000);

    private async Task<List<(long Offset, string Name)>> ReadAsync(string id) =>
    [
        .. (await _world.NewProcess(_cluster).QueryAsync(isAll: false, after: 0, []))
            .Where(found => found.PersistenceId == id).Select(found => (found.Offset, found.Event.Manifest)),
    ];
}
