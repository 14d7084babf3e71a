using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class IdentityCheckTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly ReplicaId[] Others = [new(2), new(3), new(4), new(5)];

    private readonly FakeTimeProvider _time = new();
    private readonly IdentityCheck _check;

    public IdentityCheckTests() => _check = new IdentityCheck(_time, isNeeded: true, Patience);

    [Fact]
    public void More_than_half_of_the_others_should_confirm()
    {
        _check.Use(Others);
        _check.Confirmed(Others[0]);
        _check.Confirmed(Others[0]);
        _check.Confirmed(Others[1]);
        _check.Confirmed(new ReplicaId(99));
        Assert.False(_check.IsConfirmed);
        _check.Confirmed(Others[2]);
        Assert.True(_check.IsConfirmed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Local_majority_should_confirm_only_with_a_witness(bool hasWitness)
    {
        _check.Use(Others, local: Others[..2]);
        _check.Confirmed(Others[0], hasWitness);
        Assert.False(_check.IsConfirmed);
        _check.Confirmed(Others[1]);
        Assert.Equal(hasWitness, _check.IsConfirmed);
    }

    [Fact]
    public void Timeout_should_confirm_the_disk_when_no_peer_is_reachable()
    {
        _check.Use(Others);
        _time.Advance(Patience - TimeSpan.FromMilliseconds(1));
        _check.Evaluate();
        Assert.False(_check.IsConfirmed);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        _check.Evaluate();
        Assert.True(_check.IsConfirmed);
    }

    [Fact]
    public void Objection_should_suspend_the_timeout_until_that_peer_confirms()
    {
        _check.Use(Others);
        _check.Doubted(Others[0], "n2 says: it is old");
        _check.Confirmed(Others[1]);
        _check.Confirmed(Others[2]);
        _check.Confirmed(Others[3]);
        _time.Advance(10 * Patience);
        _check.Evaluate();
        Assert.False(_check.IsConfirmed);
        Assert.Contains("n2 says: it is old", _check.WaitingFor, StringComparison.Ordinal);
        _check.Confirmed(Others[0]);
        Assert.True(_check.IsConfirmed);
    }

    /// <summary>One peer may have mistaken a copy for the original while the original is still running.</summary>
    [Fact]
    public void Disk_should_be_stale_only_if_a_majority_of_peers_reports_it()
    {
        _check.Use(Others);
        Assert.False(_check.IsOutlived(Others[0], "n2 says so"));
        Assert.False(_check.IsOutlived(Others[0], "n2 says so"));
        Assert.False(_check.IsOutlived(new ReplicaId(99), "n99 says so"));
        Assert.False(_check.IsOutlived(Others[1], "n3 says so"));
        _check.Confirmed(Others[1]);
        Assert.False(_check.IsOutlived(Others[2], "n4 says so"));
        Assert.True(_check.IsOutlived(Others[1], "n3 says so"));
        Assert.False(_check.IsConfirmed);
    }

    [Fact]
    public void Replica_that_lacks_the_purge_numbers_should_not_be_confirmed_before_it_has_them()
    {
        var check = new IdentityCheck(_time, isNeeded: false, Patience) { LacksPurgeNumbers = true };
        check.Use(Others);
        _time.Advance(10 * Patience);
        check.Evaluate();
        Assert.False(check.IsConfirmed);
        Assert.Contains("purges that ran before it joined", check.WaitingFor, StringComparison.Ordinal);
        check.LacksPurgeNumbers = false;
        Assert.True(check.IsConfirmed);
    }

    [Fact]
    public void Disk_should_need_no_confirmation_when_there_is_nothing_to_verify()
    {
        Assert.True(new IdentityCheck(_time, isNeeded: false, Patience).IsConfirmed);
        _check.Use([]);
        Assert.True(_check.IsConfirmed);
    }

    [Fact]
    public void Timeout_should_not_start_before_there_is_a_ring()
    {
        _time.Advance(10 * Patience);
        _check.Evaluate();
        Assert.False(_check.IsConfirmed);
        _check.Use(Others);
        Assert.False(_check.IsConfirmed);
    }
}
