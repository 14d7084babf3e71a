using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RestartedPeersTests
{
    private const int Keys = 1_000;

    private static readonly ReplicaId Peer = new(7);

    private readonly FakeTimeProvider _time = new();
    private readonly RestartedPeers _peers;
    private bool _isBehind;
    private bool _isLoading;

    public RestartedPeersTests()
    {
        _peers = new RestartedPeers(_ => _isBehind, _ => _isLoading, _time);
        _peers.OnConnected(Peer, starts: 3);
    }

    [Fact]
    public void Process_that_reconnects_should_not_be_avoided()
    {
        _peers.OnConnected(Peer, starts: 3);

        Assert.Equal(0, AvoidedWritesAfter(0));
    }

    [Fact]
    public void Writes_should_return_gradually_once_a_new_process_has_its_hints()
    {
        _isBehind = true;
        _peers.OnConnected(Peer, starts: 4);
        Assert.Equal(Keys, AvoidedWritesAfter(60_000));

        _isBehind = false;
        Assert.Equal(Keys, AvoidedWritesAfter(60_000));
        Assert.InRange(AvoidedWritesAfter(SlowStart.WriteDelayMilliseconds + (SlowStart.RampMilliseconds / 2)), 450, 550);
        Assert.Equal(0, AvoidedWritesAfter(SlowStart.RampMilliseconds));
    }

    [Fact]
    public void Peer_should_be_avoided_while_it_loads_its_tables_even_if_it_reports_that_late()
    {
        _peers.OnConnected(Peer, starts: 4);
        Assert.Equal(Keys, AvoidedWritesAfter(0));

        _isLoading = true;
        Assert.Equal(Keys, AvoidedWritesAfter(20_000));

        _isLoading = false;
        Assert.Equal(Keys, AvoidedWritesAfter(0));
        Assert.Equal(0, AvoidedWritesAfter(SlowStart.WriteDelayMilliseconds + SlowStart.RampMilliseconds));
    }

    private int AvoidedWritesAfter(long milliseconds)
    {
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        return Enumerable.Range(0, Keys).Count(key => _peers.Avoids(Peer, Token.Of(BitConverter.GetBytes(key)), isRead: false));
    }
}
