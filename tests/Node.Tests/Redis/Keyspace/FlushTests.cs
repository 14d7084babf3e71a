using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Runs flushes against a scripted cluster that holds one page of keys.</summary>
public sealed class FlushTests : IClusterClient, IRedisConnection, IDisposable
{
    private const int Keys = 1_000;

    private readonly EventLoop _loop = new("flush-test");
    private readonly FakeTimeProvider _time = new();
    private readonly RedisSession _session;
    private RequestFailure? _listingFailure;

    /// <summary>Receives the number of each delete, from 1, and returns its failure or null.</summary>
    private Func<int, RequestFailure?> _onDelete = _ => null;
    private int _deletes;
    private int _inFlight;
    private int _mostInFlight;

    public FlushTests() => _session = new RedisSession(new RedisServices(this, ["redis/0/"u8.ToArray()], new KeyScheduler(OneLoop.Instance)), this);

    Ring? IClusterClient.Ring => null;

    DownMembers IClusterClient.Down => DownMembers.None;

    int IClusterClient.ValueBytesLimit => 1;

    TimeSpan IClusterClient.RequestTimeout => TimeSpan.Zero;

    TimeProvider IClusterClient.Time => _time;

    ClockOff? IClusterClient.ClockFault => null;

    EventLoop IClusterClient.Loop => _loop;

    [Fact]
    public async Task Flush_should_bound_its_deletes_in_flight()
    {
        Assert.Equal("Status OK", await FlushAsync("SYNC"));
        Assert.Equal((Keys, 128), (_deletes, _mostInFlight));
    }

    [Fact]
    public async Task Flush_should_continue_past_a_key_that_cannot_be_deleted_and_report_it()
    {
        _onDelete = number => number == 5 ? new BadRequest("The key is locked.") : null;
        Assert.Matches("^Error UNCERTAIN The flush deleted 999 keys, but not all.*The key is locked", await FlushAsync("SYNC"));
    }

    [Fact]
    public async Task Flush_should_stop_when_the_cluster_is_unavailable()
    {
        _onDelete = number => number > 200 ? new NotEnoughReplicas(2, 1) : null;
        Assert.Matches("^Error UNCERTAIN The flush deleted 200 keys.*NOREPLICAS", await FlushAsync("ASYNC"));
        Assert.InRange(_deletes, 201, 328);
        Assert.Equal(0, _session.Services.AsyncFlushes);
    }

    [Fact]
    public async Task Flush_should_name_an_incomplete_key_index()
    {
        _listingFailure = new IndexNotReady("n2 is building its key index");
        Assert.StartsWith("Error ERR Keys cannot be listed yet: n2 is building its key index.", await FlushAsync("SYNC"));
    }

    [Theory]
    [InlineData("SYNC", 0, true)]
    [InlineData("SYNC", 2, false)]
    [InlineData("ASYNC", 2, true)]
    public async Task Only_a_brief_or_asynchronous_flush_should_outlast_its_connection(string mode, int seconds, bool finishes)
    {
        _onDelete = number =>
        {
            if (number != 200) return null;
            _session.Close();
            _time.Advance(TimeSpan.FromSeconds(seconds));
            return null;
        };

        Assert.StartsWith(finishes ? "Status OK" : "Error UNCERTAIN", await FlushAsync(mode));
        Assert.Equal(finishes, _deletes == Keys);
    }

    public void Dispose() => _loop.Dispose();

    async ValueTask<ClientReply> IClusterClient.SendAsync(IProtocolMessage request)
    {
        if (request is ListKeys) return _listingFailure as ClientReply ?? new KeyPage([.. Enumerable.Range(0, Keys).Select(Row)], default);
        _mostInFlight = Math.Max(_mostInFlight, ++_inFlight);
        await _loop.DelayAsync(0);
        _inFlight--;
        return _onDelete(++_deletes) as ClientReply ?? new Deleted(default, "", "");
    }

    ValueTask IClusterClient.DelayAsync(int milliseconds) => throw new NotSupportedException();

    RequestFailure? IRedisConnection.CheckKey(ReadOnlySpan<byte> key, AccessRight right) => null;

    RequestFailure? IRedisConnection.Check(IProtocolMessage request) => null;

    bool IRedisConnection.MayRead(ReadOnlySpan<byte> key) => true;

    void IRedisConnection.Push(RespValue message) => throw new NotSupportedException();

    void IRedisConnection.Close(RespValue? error) => throw new NotSupportedException();

    private static ScanRow Row(int number) => new(Encoding.UTF8.GetBytes($"redis/0/{number}"), new Found([], default, "", "", false));

    private async Task<string> FlushAsync(string mode)
    {
        var reply = new TaskCompletionSource<RespValue>(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(state => _ = RunAsync(), this);
        return (await Eventually.CompletesAsync(reply.Task, "the flush ends")).ToString();

        async Task RunAsync() => reply.SetResult(await Flush.RunAsync(_session, CommandArguments.Of("FLUSHDB", mode), [_session.Prefix]));
    }
}
