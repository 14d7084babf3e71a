using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class ResumingWatchTests
{
    private static readonly NotReady Stopping = new("it is stopping");
    private static readonly KeyDeleted Deleted = new("a"u8.ToArray());

    private readonly List<string> _tokens = [];
    private readonly Queue<ClientReply[]> _attempts = new();

    [Fact]
    public async Task Watch_should_resume_from_its_last_token_and_report_catching_up_only_after_a_listing()
    {
        _attempts.Enqueue([Stopping]);
        _attempts.Enqueue([new WatchBatch([new WatchCaughtUp()], "1"), new WatchBatch([], "2"), Stopping]);
        _attempts.Enqueue([new WatchBatch([Deleted, new WatchCaughtUp()], "3"), new TooManyWatches(1)]);
        _attempts.Enqueue([new WatchBatch([new WatchReset(default), new WatchCaughtUp()], "4"), new Forbidden("No.")]);
        List<WatchEvent> events = [];

        await Assert.ThrowsAsync<AkkaKvAccessException>(async () =>
        {
            await foreach (var batch in Watch(new AkkaKvOptions { Timeout = TimeSpan.FromMinutes(1) })) events.AddRange(batch.Events);
        });

        Assert.Equal(["", "", "2", "3"], _tokens);
        Assert.Equal(
            [typeof(WatchCaughtUp), typeof(KeyDeleted), typeof(WatchReset), typeof(WatchCaughtUp)], events.Select(item => item.GetType()));
    }

    [Fact]
    public async Task Watch_should_start_over_with_a_reset_when_a_recreated_cluster_rejects_its_token()
    {
        var rejection = new BadRequest("The token belongs to another cluster.");
        _attempts.Enqueue([new WatchBatch([new WatchCaughtUp()], "old"), Stopping]);
        _attempts.Enqueue([rejection]);
        _attempts.Enqueue([new WatchBatch([new WatchCaughtUp()], "new"), rejection]);
        _attempts.Enqueue([rejection]);
        List<WatchEvent> events = [];

        await Assert.ThrowsAnyAsync<AkkaKvException>(async () =>
        {
            await foreach (var batch in Watch(new AkkaKvOptions { Timeout = TimeSpan.FromMinutes(1) })) events.AddRange(batch.Events);
        });

        Assert.Equal(["", "old", "", ""], _tokens);
        Assert.Equal([typeof(WatchCaughtUp), typeof(WatchReset), typeof(WatchCaughtUp)], events.Select(item => item.GetType()));
    }

    [Fact]
    public async Task Watch_should_wait_out_an_outage_at_its_start()
    {
        var time = new RecordingTime();
        _attempts.Enqueue([Stopping]);
        _attempts.Enqueue([new WatchBatch([new WatchCaughtUp()], "1")]);
        time.AutoAdvanceAmount = TimeSpan.FromMinutes(1);
        await using var batches = Watch(new AkkaKvOptions { TimeProvider = time }).GetAsyncEnumerator();

        var first = batches.MoveNextAsync();
        await time.Pause;
        time.Advance(TimeSpan.FromHours(1));

        Assert.True(await first);
        Assert.Equal("1", batches.Current.ResumeToken);
    }

    [Fact]
    public async Task Missing_rights_should_fail_a_watch_at_once()
    {
        _attempts.Enqueue([new Forbidden("No.")]);
        await using var batches = Watch(new AkkaKvOptions { TimeProvider = new FakeTimeProvider() }).GetAsyncEnumerator();

        await Assert.ThrowsAsync<AkkaKvAccessException>(() => batches.MoveNextAsync().AsTask());
    }

    [Fact]
    public async Task Limit_on_watches_should_fail_a_new_watch_after_the_timeout()
    {
        var time = new FakeTimeProvider { AutoAdvanceAmount = TimeSpan.FromMinutes(1) };
        _attempts.Enqueue([new TooManyWatches(1)]);
        await using var batches = Watch(new AkkaKvOptions { TimeProvider = time }).GetAsyncEnumerator();

        var error = await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => batches.MoveNextAsync().AsTask());

        Assert.IsType<TooManyWatches>(error.Failure);
    }

    [Fact]
    public async Task Start_timeout_should_end_a_watch_that_was_never_established_with_the_last_cause()
    {
        var time = new FakeTimeProvider();
        _attempts.Enqueue([Stopping]);
        await using var batches = Watch(new AkkaKvOptions { TimeProvider = time, WatchStartTimeout = TimeSpan.FromSeconds(5) }).GetAsyncEnumerator();
        var first = batches.MoveNextAsync().AsTask();
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(Stopping, (await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => first)).Failure);
    }

    [Fact]
    public async Task Established_watch_should_outlast_the_timeout_until_it_is_canceled()
    {
        var time = new FakeTimeProvider();
        using var stop = new CancellationTokenSource();
        _attempts.Enqueue([new WatchBatch([], "1")]);
        var options = new AkkaKvOptions { TimeProvider = time, WatchStartTimeout = TimeSpan.FromSeconds(5) };
        await using var batches = Watch(options).GetAsyncEnumerator(stop.Token);
        Assert.True(await batches.MoveNextAsync());
        time.Advance(TimeSpan.FromHours(1));
        var next = batches.MoveNextAsync().AsTask();
        Assert.False(next.IsCompleted);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    /// <summary>A node cannot delay a watch by more than a minute, and the jitter adds up to half of the pause.</summary>
    [Theory]
    [InlineData(false, 10, 10)]
    [InlineData(true, 10, 10)]
    [InlineData(false, int.MaxValue, 60)]
    public async Task Watch_should_wait_as_long_as_the_node_asks(bool isLogin, int askedSeconds, int expectedSeconds)
    {
        var (time, asked) = (new RecordingTime(), TimeSpan.FromSeconds(askedSeconds));
        _attempts.Enqueue([new WatchBatch([], "1"), isLogin ? new TooManyLogins(asked) : new Overloaded(asked)]);
        _attempts.Enqueue([new WatchBatch([], "2")]);
        await using var batches = Watch(new AkkaKvOptions { TimeProvider = time }).GetAsyncEnumerator();
        Assert.True(await batches.MoveNextAsync());

        var next = batches.MoveNextAsync();
        var pause = await time.Pause;
        time.Advance(pause);

        Assert.True(await next);
        Assert.InRange(pause.TotalSeconds, expectedSeconds, 1.5 * expectedSeconds);
    }

    [Fact]
    public void Client_that_predates_watches_should_say_so()
    {
        IAkkaKvClient client = new OldClient();
        var error = Assert.Throws<AkkaKvException>(() => client.WatchAsync(new WatchKeys("a")));
        Assert.Contains("OldClient does not implement", error.Message, StringComparison.Ordinal);
    }

    private IAsyncEnumerable<WatchBatch> Watch(AkkaKvOptions options) =>
        ResumingWatch.ReadAsync(AttemptAsync, new WatchKeys("a") { IsPrefix = true }, options, CancellationToken.None);

    /// <summary>Plays the next script, and then stays silent.</summary>
    private async IAsyncEnumerable<ClientReply> AttemptAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _tokens.Add(request.ResumeToken);
        foreach (var reply in _attempts.TryDequeue(out var script) ? script : []) yield return reply;
        await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
    }

    private sealed class RecordingTime : FakeTimeProvider
    {
        private readonly TaskCompletionSource<TimeSpan> _pause = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _timers;

        /// <summary>The duration of the second timer. The first one is the timeout.</summary>
        public Task<TimeSpan> Pause => _pause.Task;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (++_timers == 2) _pause.SetResult(dueTime);
            return timer;
        }
    }

    private sealed class OldClient : IAkkaKvClient
    {
        public AkkaKvOptions Options { get; } = new();

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            Task.FromResult<ClientReply>(Stopping);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
