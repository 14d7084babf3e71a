using System.Text;

namespace AkkaKv.Node.Tests;

public sealed class RestoreStateTests
{
    private static readonly DateTimeOffset Start = TestRestores.TakenAt;

    [Theory]
    [InlineData("a/1", -60, true)]
    [InlineData("a/1", 30, true)]
    [InlineData("a/1", 61, true)]
    [InlineData("a/1", 70, false)]
    [InlineData("b/1", 30, false)]
    public void Finished_restore_may_have_undone_only_earlier_writes_under_its_prefix(string key, int second, bool expected)
    {
        var restore = Begin("a/", second: 0) with { HasEnded = true, EndedAt = Start.AddSeconds(60) };

        Assert.Equal(expected, RestoreState.Decode(restore.Encode()).MayHaveUndone(Writes(key, second)));
    }

    [Fact]
    public void Write_from_before_the_restore_should_be_recognized_even_if_its_clock_was_ahead()
    {
        var restore = Begin("a/", second: 0) with { HasEnded = true, EndedAt = Start.AddSeconds(60) };

        Assert.True(restore.MayHaveUndone(Writes("a/1", second: 3_600) with { IsBelowRevisionFloor = true }));
    }

    [Fact]
    public void Later_restore_or_abort_should_not_hide_an_earlier_restore()
    {
        var first = Begin("a/", second: 0);
        var second = Begin("b/", second: 60).After(first);

        Assert.True(second.MayHaveUndone(Writes("a/1", second: 30)));
        Assert.False(second.MayHaveUndone(Writes("a/1", second: 90)));
        Assert.True(second.Aborted(Start.AddSeconds(120)).MayHaveUndone(Writes("b/1", second: 90)));
        Assert.False(second.Aborted(Start.AddSeconds(120)).MayHaveUndone(Writes("a/1", second: 150)));
    }

    [Fact]
    public void Golden_state_should_keep_its_end_times()
    {
        var state = RestoreState.Decode("""
            {"id":7,"sourceCluster":"00000000-0000-0000-0000-000000000001","backupId":"1","prefix":"YS8=","overwrite":true,
            "startedAt":"2026-01-01T00:00:00+00:00","writer":"00000000-0000-0000-0000-000000000002","position":0,"isComplete":true,
            "endedAt":"2026-01-01T00:01:00+00:00","othersEndedAt":"2025-12-31T23:59:00+00:00"}
            """u8);

        Assert.Equal(Start.AddMinutes(1), state.EndedAt);
        Assert.Equal(Start.AddMinutes(-1), state.OthersEndedAt);
    }

    private static RestoreState Begin(string prefix, int second) => new()
    {
        Id = (uint)second + 1,
        SourceCluster = Guid.Empty,
        BackupId = "1",
        Prefix = Encoding.UTF8.GetBytes(prefix),
        Overwrite = true,
        StartedAt = Start.AddSeconds(second),
        Writer = Guid.Empty,
    };

    private static ReplacedWrites Writes(string key, int second) =>
        new([new ReplacedKey(Encoding.UTF8.GetBytes(key), "1")], Start.AddSeconds(second), IsBelowRevisionFloor: false);
}
