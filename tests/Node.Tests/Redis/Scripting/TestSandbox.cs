namespace AkkaKv.Node.Tests;

/// <summary>Runs scripts on a real worker, with their keys in memory.</summary>
internal sealed class TestSandbox(ScriptSettings? settings = null, TimeProvider? time = null)
{
    /// <summary>The time limit is out of reach, so that a slow machine cannot change a result.</summary>
    public static ScriptSettings Settings { get; } = new()
    {
        Threads = 1,
        QueueLength = 100,
        TimeLimit = TimeSpan.FromMinutes(1),
        MemoryLimitBytes = 16 << 20,
        SizeLimitBytes = 128 << 10,
        CacheEntries = 100,
        CacheBytes = 1 << 20,
    };

    public ScriptWorkers Workers { get; } = new(settings ?? Settings, time ?? TimeProvider.System);

    public MemoryKeyspace Keys { get; } = new();

    /// <summary>The bytes that the worker allocated during the last script.</summary>
    public long AllocatedBytes { get; private set; }

    public Task<ScriptOutcome> RunAsync(string source, params string[] arguments)
    {
        var command = CommandArguments.Of(["EVAL", source, "0", .. arguments]);
        Assert.True(Script.TryCreate(command[1].Span, out var script, out _));
        return Workers.RunAsync(sandbox =>
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var outcome = sandbox.Run(script, command, called => Keys.Run(called));
            AllocatedBytes = GC.GetAllocatedBytesForCurrentThread() - before;
            return outcome;
        }).WaitAsync(Eventually.Limit);
    }

    public async Task<string> TextAsync(string source, params string[] arguments) =>
        ReplyText.Of((await RunAsync(source, arguments)).Reply);
}
