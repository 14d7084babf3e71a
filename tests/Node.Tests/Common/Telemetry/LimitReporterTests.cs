using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class LimitReporterTests
{
    [Fact]
    public void Each_limit_should_be_logged_once_a_minute()
    {
        using var meter = new Meter("limits");
        var time = new FakeTimeProvider();
        var log = new LogLines();
        var reporter = new LimitReporter(meter, time) { Logger = log };

        reporter.Report("a", "first");
        reporter.Report("a", "suppressed");
        reporter.Report("b", "other");
        time.Advance(TimeSpan.FromMinutes(1));
        reporter.Report("a", "later");

        Assert.Equal(["first", "other", "later"], log.Lines.Select(line => line.Split(' ')[^1]));
    }

    [Fact]
    public async Task Rejected_Redis_commands_should_be_counted_by_limit()
    {
        await using var node = await LoneListener.StartAsync("command-bytes = 2MiB, scripts.time-limit = 1m");
        using var client = await node.ConnectAsync();
        var limits = new ConcurrentQueue<string>();
        using var listener = Listen(node.Parts, limits);

        await client.CallAsync("SET", "k", new byte[(1 << 20) + 1]);
        await client.CallAsync("PUBLISH", "c", new byte[(1 << 20) + 1]);
        await client.CallAsync("ECHO", new byte[2 << 20]);
        await client.CallAsync("EVAL", "local function f() f() end f()", 0);

        Assert.Equal(["value-bytes", "value-bytes", "command-bytes", "script-depth"], limits);
    }

    [Fact]
    public async Task Rejected_reads_should_be_counted_inside_transactions_and_scripts()
    {
        await using var cluster = await OneNode.StartAsync(RedisCluster.Hocon + RedisCluster.LongTimeouts);
        using var client = await cluster[0].ConnectRedisAsync();
        var limits = new ConcurrentQueue<string>();
        using var listener = Listen(cluster[0].Running.Parts, limits);
        await client.CallAsync("SET", "k", new byte[1 << 20]);
        var keys = Enumerable.Repeat("k", 65).ToList();

        await client.CallAsync("MULTI");
        await client.CallAsync(["MGET", .. keys]);
        await client.CallAsync("EXEC");
        await client.CallAsync(["EVAL", "return redis.call('MGET', unpack(ARGV))", 0, .. keys]);

        Assert.Equal(["reply-bytes", "reply-bytes"], limits);
    }

    private static MeterListener Listen(NodeParts node, ConcurrentQueue<string> limits)
    {
        var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == node.Context.Meters.Meter && instrument.Name == "akkakv.limits.exceeded")
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => limits.Enqueue($"{tags[0].Value}"));
        listener.Start();
        return listener;
    }
}
