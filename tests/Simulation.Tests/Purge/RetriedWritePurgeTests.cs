using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A retry is acknowledged, a purge runs, and the first attempt arrives. Like an HTTP request, it does not show its age.</summary>
public sealed class RetriedWritePurgeTests
{
    private const string Key = "key";

    private static readonly int LongestDelay = (int)RequestLimits.MaximumTimeout.TotalMilliseconds;
    private static readonly int Retention = (int)MarkRetention.Milliseconds;

    private readonly Simulation _simulation = Simulation.With(Faults.None, seed: 1, nodes: 3, isModelled: false);
    private readonly SimPurge _purge;

    public RetriedWritePurgeTests() => _purge = new SimPurge(_simulation);

    private Record? Stored => _simulation.Nodes[0].Disk.RowOf(Key)?.Record;

    [Theory]
    [InlineData("first", "second")]
    [InlineData("first", null)]
    [InlineData(null, "second")]
    public async Task Late_attempt_should_not_replace_a_write_that_preceded_the_purge(string? retried, string? later)
    {
        var attempt = SendRetryOf(retried);
        Send(WriteOf(later));
        _simulation.Wait(LongestDelay);
        await _purge.RunAsync();

        Send(attempt);

        Assert.Equal(later, Read());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Late_attempt_should_not_replace_a_write_that_followed_the_purge(bool isExpiringPut)
    {
        var attempt = isExpiringPut ? (Put)WriteOf("first") with { TimeToLive = TimeSpan.FromSeconds(1) } : WriteOf(null);
        Send(attempt with { WriteId = attempt.WriteId!.Value.AsRetry() });
        _simulation.Wait(LongestDelay);
        await _purge.RunAsync();
        Send(WriteOf("second"));

        Send(attempt);

        Assert.Equal("second", Read());
    }

    [Fact]
    public async Task Pruning_a_vector_should_keep_the_marks_of_its_closed_epochs()
    {
        var attempt = SendRetryOf("first");
        for (var epoch = 0; epoch < Pruning.PruneFrom; epoch++)
        {
            var coordinator = _simulation.OwnersOf(Key)[0];
            coordinator.Crash();
            coordinator.Disk.Epoch++;
            coordinator.Start();
            Send(WriteOf("second"));
        }

        await _purge.RunAsync();
        Send(attempt);

        Assert.Equal(2, Stored!.Vector.Entries.Length);
        Assert.Equal("second", Read());
    }

    [Fact]
    public async Task Tombstone_without_marks_should_be_purged_at_once()
    {
        Send(WriteOf("first"));
        Send(WriteOf(null));

        await _purge.RunAsync();

        Assert.Null(Stored);
    }

    [Theory]
    [InlineData("second")]
    [InlineData(null)]
    public async Task Marks_should_be_purged_after_their_retention(string? later)
    {
        SendRetryOf("first");
        Send(WriteOf(later));
        _simulation.Wait(Retention);

        await _purge.RunAsync();

        Assert.Equal(later is null ? null : 0, Stored?.SupersededCopies.Length);
    }

    [Fact]
    public async Task Key_that_is_never_quiet_should_keep_only_its_recent_marks()
    {
        for (var write = 0; write <= Pruning.ManyMarks; write++) SendRetryOf("old");
        await _purge.RunAsync();
        _simulation.Wait(Retention);
        var attempt = SendRetryOf("first");
        Send(WriteOf("second"));

        await _purge.RunAsync();
        Send(attempt);

        Assert.Equal(attempt.WriteId, Assert.Single(Stored!.SupersededCopies).WriteId);
        Assert.Equal("second", Read());
    }

    [Fact]
    public void Marks_should_stay_while_the_clock_is_not_confirmed()
    {
        SendRetryOf(null);
        _simulation.Wait(Retention);

        Assert.True(new MarkRetention(() => null, _simulation.Nodes[0].Time).Retains(Stored!));
    }

    private WriteRequest WriteOf(string? value)
    {
        var id = new WriteId(_simulation.Chance.Guid(), 1);
        return value is null ? new Delete(Key) { WriteId = id } : new Put(Key, value) { WriteId = id };
    }

    /// <summary>Returns the first attempt, which has not been sent.</summary>
    private WriteRequest SendRetryOf(string? value)
    {
        var attempt = WriteOf(value);
        Send(attempt with { WriteId = attempt.WriteId!.Value.AsRetry() });
        return attempt;
    }

    private void Send(WriteRequest write)
    {
        Assert.IsAssignableFrom<WriteDone>(_simulation.Answer(_simulation.Nodes[0], new Call { Request = write }));
        _simulation.RunUntilQuiet();
    }

    private string? Read()
    {
        var reply = _simulation.Answer(_simulation.Nodes[0], ScriptedCluster.Get(Key, Consistency.All));
        return reply is NotFound ? null : string.Join(' ', ScriptedCluster.ValuesOf(Assert.IsType<Found>(reply)));
    }
}
