using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Histories of leases that keep the promises, and some that do not.</summary>
public sealed class LeaseCheckerTests
{
    private static readonly Guid Anna = new(1, 0, 0, new byte[8]);
    private static readonly Guid Ben = new(2, 0, 0, new byte[8]);

    private readonly List<RegisterOperation> _history = [];

    [Fact]
    public void Holders_one_after_the_other_should_be_right()
    {
        Acquire(Anna, 0, 10, token: 1);
        Acquire(Anna, 50, 60, token: 1);
        Acquire(Ben, 100, 152, token: 3);
        Release(Ben, 160);
        Acquire(Anna, 161, 162, token: 5);
        Assert.Null(LeaseChecker.Validate(_history));
    }

    [Fact]
    public void Lease_that_is_given_before_it_is_over_should_be_found()
    {
        Acquire(Anna, 0, 10, token: 1);
        Acquire(Ben, 50, 99, token: 2);
        Assert.Contains("two holders", LeaseChecker.Validate(_history), StringComparison.Ordinal);
    }

    [Fact]
    public void Answer_that_comes_when_its_lease_is_over_should_hurt_nobody()
    {
        Acquire(Anna, 0, 110, token: 1);
        Acquire(Ben, 50, 105, token: 2);
        Assert.Null(LeaseChecker.Validate(_history));
    }

    [Fact]
    public void Token_that_does_not_rise_should_be_found()
    {
        Acquire(Anna, 0, 10, token: 2);
        Acquire(Ben, 200, 210, token: 1);
        Assert.Contains("after", LeaseChecker.Validate(_history), StringComparison.Ordinal);
        _history.Clear();
        Acquire(Anna, 0, 10, token: 2);
        Acquire(Ben, 200, 210, token: 2);
        Assert.Contains("for two holders", LeaseChecker.Validate(_history), StringComparison.Ordinal);
    }

    /// <summary>Takes or prolongs the lease for 100 ms. Times are in milliseconds.</summary>
    private void Acquire(Guid holder, long invoked, long answered, long token) => _history.Add(
        new RegisterOperation(new Acquire("lock", holder, TimeSpan.FromMilliseconds(100)), invoked * 1_000).Told(new Acquired(token, default, "", ""), answered * 1_000));

    private void Release(Guid holder, long invoked) => _history.Add(new RegisterOperation(new Release("lock", holder), invoked * 1_000));
}
