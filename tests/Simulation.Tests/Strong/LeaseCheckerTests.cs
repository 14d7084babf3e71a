using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Lease histories that keep the guarantees, and some that do not.</summary>
public sealed class LeaseCheckerTests
{
    private static readonly Guid Anna = new(1, 0, 0, new byte[8]);
    private static readonly Guid Ben = new(2, 0, 0, new byte[8]);

    private readonly List<RegisterOperation> _history = [];

    [Fact]
    public void Consecutive_holders_should_be_valid()
    {
        Acquire(Anna, 0, 10, token: 1);
        Acquire(Anna, 50, 60, token: 1);
        Acquire(Ben, 100, 152, token: 3);
        Release(Ben, 160);
        Acquire(Anna, 161, 162, token: 5);
        Assert.Null(LeaseChecker.Validate(_history));
    }

    [Fact]
    public void Lease_granted_before_the_previous_one_expires_should_be_detected()
    {
        Acquire(Anna, 0, 10, token: 1);
        Acquire(Ben, 50, 99, token: 2);
        Assert.Contains("two holders", LeaseChecker.Validate(_history), StringComparison.Ordinal);
    }

    [Fact]
    public void Response_that_arrives_after_its_lease_expired_should_be_valid()
    {
        Acquire(Anna, 0, 110, token: 1);
        Acquire(Ben, 50, 105, token: 2);
        Assert.Null(LeaseChecker.Validate(_history));
    }

    [Fact]
    public void Token_that_does_not_increase_should_be_detected()
    {
        Acquire(Anna, 0, 10, token: 2);
        Acquire(Ben, 200, 210, token: 1);
        Assert.Contains("after", LeaseChecker.Validate(_history), StringComparison.Ordinal);
        _history.Clear();
        Acquire(Anna, 0, 10, token: 2);
        Acquire(Ben, 200, 210, token: 2);
        Assert.Contains("for two holders", LeaseChecker.Validate(_history), StringComparison.Ordinal);
    }

    /// <summary>Acquires or renews the lease for 100 ms. Times are in milliseconds.</summary>
    private void Acquire(Guid holder, long invoked, long answered, long token) => _history.Add(
        new RegisterOperation(new Acquire("lock", holder, TimeSpan.FromMilliseconds(100)), invoked * 1_000).Told(new Acquired(token, default, "", ""), answered * 1_000));

    private void Release(Guid holder, long invoked) => _history.Add(new RegisterOperation(new Release("lock", holder), invoked * 1_000));
}
