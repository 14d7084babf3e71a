using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RemoteWritesTests
{
    private static readonly ReplicaId Remote = new(1);

    private readonly FakeTimeProvider _time = new();
    private readonly RemoteWrites _writes;

    public RemoteWritesTests()
    {
        _writes = new RemoteWrites(_time);
        _writes.Use([Remote]);
        _writes.OnSent(Remote, 7, new ReplicaStore(default, default), deadline: Monotonic.Milliseconds(_time) + 5_000);
    }

    [Fact]
    public void Write_should_count_across_ring_changes_until_it_is_acknowledged()
    {
        _writes.Use([Remote, new ReplicaId(2)]);
        Assert.Equal(1_000, AgeAfter(1_000));
        _writes.OnResponse(Remote, 7, new ReplicaStored());
        Assert.Equal(0, AgeAfter(0));
    }

    [Fact]
    public void Lost_write_should_count_until_its_hint_is_due()
    {
        Assert.Equal(7_000, AgeAfter(7_000));
        Assert.Equal(0, AgeAfter(1_000));
    }

    [Fact]
    public void Rejected_write_should_count_until_its_hint_is_due()
    {
        _writes.OnResponse(Remote, 7, new ReplicaRefusal(RefusalReason.Overloaded, ""));
        Assert.Equal(2_000, AgeAfter(2_000));
        Assert.Equal(0, AgeAfter(1_000));
    }

    private long AgeAfter(int milliseconds)
    {
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _writes.Expire();
        return _writes.AgeOf(Remote);
    }
}
