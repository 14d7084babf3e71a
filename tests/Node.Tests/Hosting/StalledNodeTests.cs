using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class StalledNodeTests
{
    [Fact]
    public async Task Node_should_serve_and_stop_while_its_log_is_stalled()
    {
        using var log = new StalledLog();
        await using var cluster = new TestCluster(1, OneNode.Hocon + "akkakv.log-level = information");
        cluster[0].Configure = services => services.AddSingleton<ILoggerProvider>(log);
        try
        {
            await Eventually.CompletesAsync(Task.Run(cluster.StartAllAsync), "the node starts");
            var node = cluster[0].Running.Parts;
            node.Traffic.Loops[0].Post(_ => node.Context.Access.Audit.DeletingPrefix(Caller.Anonymous, null, "cart/"u8), node);

            await cluster.Http.PutUntilWrittenAsync("/kv/cart/1", "value");
            await Eventually.CompletesAsync(cluster.StopAllAsync(), "the node stops");
            Assert.Equal(1, log.Writers);
        }
        finally
        {
            log.Resume();
        }
    }

    [Fact]
    public async Task Health_checks_should_fail_while_an_event_loop_is_stuck()
    {
        await using var cluster = new TestCluster(1, OneNode.Hocon);
        cluster[0].Configure = services => services.AddSingleton(new LoopWatchdog { Limit = TimeSpan.FromMilliseconds(100) });
        await cluster.StartAllAsync();
        var resumed = new TaskCompletionSource();
        string[] checks = ["/health/live", "/health/ready"];
        try
        {
            cluster[0].Running.Parts.Traffic.Loops[0].Post(_ => resumed.Task.Wait(), resumed);
            foreach (var check in checks)
            {
                await Eventually.HoldsAsync(
                    async () => await cluster.Http.GetAsync(check) is { Status: HttpStatusCode.ServiceUnavailable } response
                        && response.Text.Contains("stuck", StringComparison.Ordinal),
                    $"{check} fails");
            }
        }
        finally
        {
            resumed.SetResult();
        }

        foreach (var check in checks)
            await Eventually.HoldsAsync(async () => (await cluster.Http.GetAsync(check)).Status == HttpStatusCode.OK, $"{check} recovers");
    }

    /// <summary>Blocks every thread that logs.</summary>
    private sealed class StalledLog : ILoggerProvider, ILogger
    {
        private readonly TaskCompletionSource _resumed = new();
        private int _writers;

        public int Writers => Volatile.Read(ref _writers);

        public void Resume() => _resumed.TrySetResult();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            Interlocked.Increment(ref _writers);
            _resumed.Task.Wait();
        }

        public void Dispose()
        {
        }
    }
}
