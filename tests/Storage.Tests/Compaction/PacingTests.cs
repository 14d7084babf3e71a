using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class PacingTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(0.5, 0, 0)]
    [InlineData(2, 0, 6)]
    [InlineData(500, 0, 20)]
    [InlineData(2, 200, 6)]
    [InlineData(2, 300, 0)]
    public void Work_should_rest_only_while_it_is_ahead_of_the_commits(double workedMilliseconds, int committedBytes, int restMilliseconds)
    {
        var total = 1_000_000L;
        var pacer = new WorkPacer(bytesPerCommittedByte: 4, () => total, _time);

        total += committedBytes;
        _time.Advance(TimeSpan.FromMilliseconds(workedMilliseconds));

        Assert.Equal(TimeSpan.FromMilliseconds(restMilliseconds), pacer.Take(bytes: 1_000));
    }

    [Theory]
    [InlineData(0.4, 9, 0)]
    [InlineData(0.75, 0, 0.5)]
    [InlineData(0, 10, 0.1)]
    [InlineData(0.75, 19, 1)]
    public void Slowdown_should_grow_with_the_backlog(double fullness, int backlog, double pressure) => Assert.Equal(
        pressure, WriteThrottle.PressureOf(new StorageOptions { SlowdownTables = 10, StopTables = 19 }, fullness, backlog), precision: 6);

    [Fact]
    public void Stores_with_different_seeds_should_flush_at_different_sizes() => Seeded.Run(5, seed =>
    {
        var (one, other) = (LimitsOf(seed), LimitsOf(seed + 1));

        Assert.NotEqual(one, other);
        Assert.All(one, bytes => Assert.InRange(bytes, 48 << 20, 64 << 20));
        Assert.All(LimitsOf(seed: null), bytes => Assert.Equal(64 << 20, bytes));
    });

    private static List<long> LimitsOf(int? seed)
    {
        List<long> limits = [];
        for (var limit = new MemtableLimit(new StorageOptions { StaggerSeed = seed }); limits.Count < 20; limit.ChooseNext())
            limits.Add(limit.Bytes);
        return limits;
    }
}
