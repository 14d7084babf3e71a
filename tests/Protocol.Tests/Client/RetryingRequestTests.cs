using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

#pragma warning disable CA1001 // xunit disposes what it has initialized.
public sealed class RetryingRequestTests : IAsyncLifetime
#pragma warning restore CA1001
{
    private static readonly NotEnoughReplicas Outage = new(2, 1);

    private readonly InstantClock _time = new();
    private readonly InMemoryAkkaKv _store;
    private readonly InterceptingClient _client;

    public RetryingRequestTests()
    {
        _store = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = _time, Timeout = TimeSpan.FromSeconds(5) });
        _client = new InterceptingClient(_store);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _store.DisposeAsync();

    [Theory]
    [InlineData(null, true)]
    [InlineData(2, true)]
    [InlineData(2, false)]
    public async Task Outage_should_fail_a_page_with_its_cause_within_the_timeout(int? seconds, bool isFirst)
    {
        var timeout = seconds is null ? _client.Options.Timeout : TimeSpan.FromSeconds(seconds.Value);
        var deadline = _time.GetUtcNow() + timeout;
        _client.Intercept = request =>
        {
            Assert.True(_time.GetUtcNow() + (request.Timeout ?? _client.Options.Timeout) <= deadline);
            return Task.FromResult<ClientReply>(Outage);
        };

        var list = new ListKeys("a") { Timeout = seconds is null ? null : timeout };
        Assert.Equal(Outage, await RetryingRequest.ReadPageAsync(_client, list, isFirst, default));
    }

    [Fact]
    public async Task Outage_should_fail_a_query_without_a_retry()
    {
        var down = new NotEnoughReplicas(2, 1) { Outage = $"{NotEnoughReplicas.DownNodes}n1, n2." };
        var attempts = 0;
        _client.Intercept = _ =>
        {
            attempts++;
            return Task.FromResult<ClientReply>(down);
        };

        Assert.Equal(down, await RetryingRequest.ReadPageAsync(_client, new QueryIndex("by-user"), isFirst: true, default));
        Assert.Equal(1, attempts);
    }

    [Fact]
    public async Task Listing_and_scan_should_outlast_a_brief_outage()
    {
        await _store.PutAsync("a", 1);
        FailFor(TimeSpan.FromSeconds(3), Outage);
        Assert.Equal(["a"], await _client.ListKeysAsync("").ToListAsync());
        FailFor(TimeSpan.FromSeconds(3), Outage);
        Assert.Single(await _client.ScanAsync<int>("").ToListAsync());
    }

    [Theory]
    [InlineData(true, typeof(Overloaded))]
    [InlineData(false, typeof(KeyPage))]
    public async Task Only_a_listing_that_is_under_way_should_outlast_a_long_overload(bool isFirst, Type expected)
    {
        FailFor(TimeSpan.FromSeconds(20), new Overloaded(TimeSpan.FromSeconds(1)));
        Assert.IsType(expected, await RetryingRequest.ReadPageAsync(_client, new ListKeys("a"), isFirst, default));
    }

    private void FailFor(TimeSpan duration, ClientReply failure)
    {
        var end = _time.GetUtcNow() + duration;
        _client.Intercept = request => _time.GetUtcNow() < end ? Task.FromResult(failure) : _store.SendAsync(request);
    }

    /// <summary>Advances to the end of each short delay as soon as it begins.</summary>
    private sealed class InstantClock : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime > TimeSpan.Zero && dueTime < TimeSpan.FromSeconds(2)) Advance(dueTime);
            return timer;
        }
    }
}
