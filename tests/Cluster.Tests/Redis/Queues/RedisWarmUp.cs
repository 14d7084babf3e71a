namespace AkkaKv.Cluster.Tests;

/// <summary>A node compiles its code on first use, which can exceed the default request timeout on a busy machine.</summary>
internal static class RedisWarmUp
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    public static async Task RunAsync(int port)
    {
        await using var connection = await RedisNodes.ConnectAsync(port);
        await Eventually.HoldsAsync(Limit, async () => await Record.ExceptionAsync(() => connection.GetDatabase().ScriptEvaluateAsync(
            "redis.call('lpush', KEYS[1], 1) redis.call('zadd', KEYS[2], 1, 1)", [$"list:{port}", $"set:{port}"])) is null, "a script ran");
    }
}
