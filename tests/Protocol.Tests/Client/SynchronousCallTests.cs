using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class SynchronousCallTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Operation_should_continue_on_the_blocked_thread(bool hasScheduler)
    {
        var scheduler = hasScheduler ? new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler : TaskScheduler.Default;

        var operation = await Task.Factory.StartNew(
            () => SynchronousCall.Run(StaysOnThreadAsync, Eventually.Limit), CancellationToken.None, TaskCreationOptions.None, scheduler);

        Assert.True(await operation);
    }

    [Fact]
    public async Task Ended_call_should_leave_completions_to_the_pool()
    {
        var call = await SynchronousCall.Run(() => Task.FromResult(SynchronousCall.Current!), Eventually.Limit);

        Assert.False(call.TryPost(() => { }));
        Assert.Null(SynchronousCall.Current);
    }

    [Fact]
    public async Task Synchronous_call_should_time_out_if_the_client_never_responds()
    {
        await using var store = new InMemoryAkkaKv(new AkkaKvOptions { Timeout = TimeSpan.FromMilliseconds(1) });
        await using var silent = new InterceptingClient(store) { Intercept = _ => new TaskCompletionSource<ClientReply>().Task };

        Assert.Throws<AkkaKvTimeoutException>(() => new ClusterCache(silent, "", time: null).Get("session"));
    }

    private static async Task<bool> StaysOnThreadAsync()
    {
        var thread = Environment.CurrentManagedThreadId;
        var call = SynchronousCall.Current!;
        var response = new TaskCompletionSource();
        new Thread(() => call.TryPost(response.SetResult)).Start();
        await response.Task.ConfigureAwait(false);
        return Environment.CurrentManagedThreadId == thread;
    }
}
