using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class SharedRestoreTests
{
    private static readonly RestoreRequest Request = TestRestores.Request();

    [Fact]
    public void Worker_should_join_only_a_free_place_of_the_same_restore()
    {
        var state = Begin(id: 7, workers: 2);

        Assert.NotNull(Join(state, new WorkerClaim(2, 2, "second")));
        Assert.Same(state, Join(state, new WorkerClaim(1, 2, "1")));
        Assert.Null(Join(state, new WorkerClaim(1, 2, "restarted")));
        Assert.Null(Join(state, new WorkerClaim(2, 3, "second")));
        Assert.Null(Join(state with { Overwrite = true }, new WorkerClaim(2, 2, "second")));
        Assert.Null(Join(state with { SkipExisting = true }, new WorkerClaim(2, 2, "second")));
        Assert.Null(Join(state with { HasEnded = true }, new WorkerClaim(2, 2, "second")));
    }

    [Fact]
    public void Only_one_of_two_processes_that_join_concurrently_should_keep_the_place()
    {
        var state = Begin(id: 7, workers: 2);
        var (one, other) = (Join(state, new WorkerClaim(2, 2, "a"))!, Join(state, new WorkerClaim(2, 2, "b"))!);

        Assert.Equal(one.MergedWith(other).Workers, other.MergedWith(one).Workers);
        Assert.Throws<RestoreException>(() => SharedRestore.Report(one.MergedWith(other), 2, new WorkerProgress { Session = "a" }));
    }

    [Fact]
    public void Repeated_restore_should_keep_the_parts_of_each_share_but_no_position()
    {
        var interrupted = JoinAll(Begin(id: 7, workers: 2));
        interrupted = SharedRestore.Report(interrupted, 2, new WorkerProgress { Session = "2", Sequence = 1, First = 100, Position = 150 });

        var repeated = Begin(id: 8, workers: 2, interrupted);

        Assert.Equal([120UL], new ulong[] { 99, 120, 150 }.Where(interrupted.HasStored));
        Assert.False(repeated.HasStored(120));
        Assert.Null(repeated.Workers![0].EarlierParts);
        Assert.Equal([new StoredPart(7, 150)], repeated.Workers[1].EarlierParts!);
        Assert.All(Begin(id: 8, workers: 3, interrupted).Workers!, worker => Assert.Null(worker.EarlierParts));
    }

    /// <summary>Each report is based on any earlier version of the state, and the versions are merged in any order.</summary>
    [Fact]
    public Task Concurrent_reports_should_lose_no_progress_and_not_finish_early() => Seeded.RunAsync(50, seed =>
    {
        var random = new Random(seed);
        var count = random.Next(2, 9);
        List<RestoreState> versions = [JoinAll(Begin(id: 7, count))];
        var stages = new int[count];
        while (Array.Exists(stages, stage => stage < (int)RestoreStage.KeysStored))
        {
            Assert.Throws<RestoreException>(() => SharedRestore.RequireAllStored(Merge()));
            var index = random.Next(count);
            stages[index] = Math.Min(stages[index] + 1, (int)RestoreStage.KeysStored);
            var progress = new WorkerProgress { Session = $"{index + 1}", Sequence = versions.Count, Stage = (RestoreStage)stages[index] };
            versions.Add(RestoreState.Decode(SharedRestore.Report(versions[random.Next(versions.Count)], index + 1, progress).Encode()));
            Assert.Equal(stages, Merge().Workers!.Select(worker => (int)worker.Stage));
        }

        SharedRestore.RequireAllStored(Merge());
        versions.Add(versions[0] with { HasEnded = true });
        Assert.True(Merge().HasEnded);
        return Task.CompletedTask;

        RestoreState Merge() => versions.OrderBy(_ => random.Next()).Aggregate((merged, next) => merged.MergedWith(next));
    });

    [Fact]
    public void Golden_state_should_keep_the_progress_of_its_workers()
    {
        var state = RestoreState.Decode("""
            {"id":7,"sourceCluster":"00000000-0000-0000-0000-000000000001","backupId":"1","prefix":"","overwrite":false,"isRepeat":true,
            "startedAt":"2026-01-01T00:00:00+00:00","writer":"00000000-0000-0000-0000-000000000002","position":0,"isComplete":false,
            "workers":[{"sequence":0,"stage":0,"first":0,"position":0,"hasJournals":false},
            {"session":"b","sequence":9,"stage":3,"first":100,"position":150,"hasJournals":true}]}
            """u8);

        var second = new WorkerProgress
        {
            Session = "b",
            Sequence = 9,
            Stage = RestoreStage.PagesStored,
            First = 100,
            Position = 150,
            HasJournals = true,
        };
        Assert.Equal([new WorkerProgress(), second], state.Workers!);
        Assert.True(state.IsRepeat);
    }

    private static RestoreState Begin(uint id, int workers, RestoreState? repeated = null) => new()
    {
        Id = id,
        SourceCluster = Request.Source.ClusterId,
        BackupId = Request.BackupId,
        Prefix = [],
        Overwrite = false,
        StartedAt = TestRestores.TakenAt,
        Writer = Guid.Empty,
        Workers = SharedRestore.Begin(new WorkerClaim(1, workers, "1"), repeated),
    };

    private static RestoreState? Join(RestoreState state, WorkerClaim claim) => SharedRestore.TryJoin(state, Request with { Worker = claim });

    private static RestoreState JoinAll(RestoreState state) => Enumerable.Range(1, state.Workers!.Length)
        .Aggregate(state, (joined, number) => Join(joined, new WorkerClaim(number, state.Workers.Length, $"{number}"))!);
}
