using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class ScriptWorkersTests
{
    [Fact]
    public async Task Scripts_beyond_the_threads_and_the_queue_should_be_rejected()
    {
        var workers = new ScriptWorkers(TestSandbox.Settings with { Threads = 2, QueueLength = 2 }, new FakeTimeProvider());
        using var started = new CountdownEvent(2);
        using var release = new ManualResetEventSlim();
        var running = new[] { workers.RunAsync(Block), workers.RunAsync(Block) };
        Assert.True(started.Wait(Eventually.Limit));

        var queued = new[] { workers.RunAsync(_ => new(RespValue.Ok)), workers.RunAsync(_ => new(RespValue.Ok)) };
        var rejected = await workers.RunAsync(_ => new(RespValue.Ok));

        Assert.StartsWith("Error BUSY", rejected.Reply.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(queued, task => task.IsCompleted);
        release.Set();
        Assert.All(await Task.WhenAll([.. running, .. queued]), outcome => Assert.False(outcome.Reply.IsError));

        ScriptOutcome Block(LuaSandbox sandbox)
        {
            started.Signal();
            release.Wait();
            return new(RespValue.Ok);
        }
    }

    [Fact]
    public async Task Script_that_has_waited_too_long_should_not_run()
    {
        var time = new FakeTimeProvider();
        var workers = new ScriptWorkers(TestSandbox.Settings, time);
        Task<ScriptOutcome>? queued = null;

        await workers.RunAsync(_ =>
        {
            queued = workers.RunAsync(_ => new(RespValue.Ok));
            time.Advance(2 * TestSandbox.Settings.TimeLimit);
            return new(RespValue.Ok);
        });

        Assert.StartsWith("Error BUSY", (await queued!).Reply.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Worker_should_survive_an_exception()
    {
        var sandbox = new TestSandbox();

        await Assert.ThrowsAsync<InvalidOperationException>(() => sandbox.Workers.RunAsync(_ => throw new InvalidOperationException()));

        Assert.Equal("1", await sandbox.TextAsync("return 1"));
    }
}
