namespace AkkaKv.Node.Tests;

/// <summary>The limit is 512 MiB, so collections begin at 464 MiB, and need 40 MiB of growth.</summary>
public sealed class CollectionPolicyTests
{
    private const long MiB = 1 << 20;

    private readonly CollectionPolicy _policy = new(512 * MiB, youngBytes: 24 * MiB);

    [Fact]
    public void Collection_should_be_due_only_close_to_the_limit()
    {
        Assert.False(_policy.IsDue(463 * MiB));
        Assert.True(_policy.IsDue(464 * MiB));
    }

    [Fact]
    public void Caches_should_shrink_once_each_time_that_the_process_approaches_the_limit()
    {
        Assert.False(_policy.TryRelieve(439 * MiB, TimeSpan.Zero));
        Assert.True(_policy.TryRelieve(440 * MiB, TimeSpan.Zero));
        Assert.False(_policy.TryRelieve(450 * MiB, TimeSpan.FromSeconds(3)));
        Assert.False(_policy.TryRelieve(420 * MiB, TimeSpan.FromSeconds(4)));
        Assert.True(_policy.TryRelieve(450 * MiB, TimeSpan.FromSeconds(5)));
        Assert.False(_policy.IsCalm(TimeSpan.FromSeconds(64)));
    }

    [Theory]
    [InlineData(400, 464, 0)]
    [InlineData(450, 490, 26)]
    [InlineData(1_024, 1_280, 816)]
    public void Memory_in_use_should_delay_the_next_collection_and_shrink_the_caches(long used, long next, long excess)
    {
        Assert.Equal(excess * MiB, _policy.Collected(used * MiB, TimeSpan.Zero));
        Assert.False(_policy.IsDue((next - 1) * MiB));
        Assert.True(_policy.IsDue(next * MiB));
    }

    [Fact]
    public void Limit_should_apply_again_when_an_overload_has_ended()
    {
        _policy.Collected(1_024 * MiB, TimeSpan.Zero);

        Assert.False(_policy.IsDue(300 * MiB));
        Assert.True(_policy.IsDue(464 * MiB));
        Assert.False(_policy.IsCalm(TimeSpan.FromSeconds(59)));
        Assert.True(_policy.IsCalm(TimeSpan.FromMinutes(1)));
    }

    [Theory]
    [InlineData(200, 264)]
    [InlineData(463, 5)]
    [InlineData(600, 5)]
    public void Samples_should_become_more_frequent_near_the_limit(long resident, int milliseconds) =>
        Assert.Equal(milliseconds, _policy.IntervalMilliseconds(resident * MiB));
}
