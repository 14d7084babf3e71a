using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>Why the listener rejected a connection or a command.</summary>
internal enum Rejection
{
    Connections,
    Protocol,
    CommandSize,
    Timeout,
    Login,
    Output,
}

/// <summary>The metrics of the Redis listener. Thread-safe, except where noted.</summary>
internal sealed class RedisMeters
{
    private static readonly string[] Reasons = ["connections", "protocol", "command-size", "timeout", "login", "output"];

    private readonly long[] _rejections = new long[Reasons.Length];

    public RedisMeters(Meter meter, Func<int> connections, Func<long> commands, ByteBudget input, ByteBudget output)
    {
        meter.CreateObservableGauge("akkakv.redis.connections", connections, "{connection}", "Open connections of Redis clients");
        meter.CreateObservableCounter("akkakv.redis.commands", commands, "{command}",
            "Redis commands that were started, or queued in a transaction");
        meter.CreateObservableCounter(
            "akkakv.redis.rejections", () => Reasons.Select((reason, index) => Measure(_rejections[index], "reason", reason)),
            "{rejection}",
            "Rejected Redis connections and commands, by reason (connections, protocol, command-size, timeout, login or output)");
        meter.CreateObservableCounter(
            "akkakv.redis.messages_dropped", () => DroppedMessages, "{message}",
            "Published messages that may not have reached a peer, because it was unresponsive or its lane failed");
        meter.CreateObservableGauge<long>(
            "akkakv.redis.buffers", () => [Measure(input.Used, "direction", "input"), Measure(output.Used, "direction", "output")],
            "By", "Memory of Redis commands and unsent replies, by direction, except for the redis-large accounts");
    }

    /// <summary>Changed only on the first loop.</summary>
    public long DroppedMessages { get; set; }

    public long this[Rejection reason] => Volatile.Read(ref _rejections[(int)reason]);

    public void CountRejection(Rejection reason) => Interlocked.Increment(ref _rejections[(int)reason]);

    private static Measurement<long> Measure(long value, string tag, string text) =>
        new(value, new KeyValuePair<string, object?>(tag, text));
}
