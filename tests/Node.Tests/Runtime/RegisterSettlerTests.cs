using System.Text;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RegisterSettlerTests : TestKit
{
    private static readonly ReadOnlyMemory<byte>[] Keys = [Encoding.UTF8.GetBytes("a"), Encoding.UTF8.GetBytes("b")];

    private readonly FakeTimeProvider _time = new();
    private readonly Akka.TestKit.TestProbe _coordinator;
    private readonly RegisterSettler _settler;

    public RegisterSettlerTests()
        : base(ActorTests.Hocon)
    {
        _coordinator = CreateTestProbe();
        var path = new RequestPath { Coordinators = [_coordinator], Stores = [_coordinator] };
        _settler = new RegisterSettler(path, () => 7, TimeSpan.FromSeconds(30), _time);
    }

    [Fact]
    public async Task Keys_should_be_settled_under_the_present_ring()
    {
        var settling = _settler.SettleAsync(Keys, default);
        foreach (var key in Keys)
        {
            var asked = await _coordinator.ExpectMsgAsync<SettleRegister>(Eventually.Limit);
            Assert.Equal((Encoding.UTF8.GetString(key.Span), 7), (Encoding.UTF8.GetString(asked.Key.Span), asked.RingEpoch));
            Assert.False(settling.IsCompleted);
            asked.Settled.SetResult(null);
        }

        await Eventually.CompletesAsync(settling, "the keys are settled");
    }

    [Fact]
    public async Task Key_that_cannot_be_settled_should_fail_with_the_reason()
    {
        var settling = _settler.SettleAsync(Keys, default);
        foreach (var failure in (RequestFailure?[])[null, new NotReady("it is new")])
            (await _coordinator.ExpectMsgAsync<SettleRegister>(Eventually.Limit)).Settled.SetResult(failure);
        var reason = await Assert.ThrowsAsync<RegisterNotSettledException>(() => Eventually.CompletesAsync(settling, "the answer"));
        Assert.Contains("it is new", reason.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unresponsive_coordinator_should_time_out()
    {
        var settling = _settler.SettleAsync(Keys, default);
        await _coordinator.ExpectMsgAsync<SettleRegister>(Eventually.Limit);
        _time.Advance(TimeSpan.FromSeconds(30));
        await Assert.ThrowsAsync<RegisterNotSettledException>(() => Eventually.CompletesAsync(settling, "the answer"));
    }
}
