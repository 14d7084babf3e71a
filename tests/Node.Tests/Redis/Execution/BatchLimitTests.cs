using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The work and memory of batches, on a real event loop with its real clock. The test plays the cluster.</summary>
public sealed class BatchLimitTests : IClusterClient, IDisposable
{
    private readonly EventLoop _loop = new("batch-limits");
    private readonly KeyQueues _queues;
    private byte[] _stored = [];
    private int _reads;
    private int _writes;

    public BatchLimitTests() => _queues = new KeyQueues(this, new KeyScheduler(OneLoop.Instance), MemoryAccountant.Unlimited());

    Ring? IClusterClient.Ring => null;

    DownMembers IClusterClient.Down => DownMembers.None;

    int IClusterClient.ValueBytesLimit => RequestLimits.DefaultValueBytes;

    TimeSpan IClusterClient.RequestTimeout => Eventually.Limit;

    TimeProvider IClusterClient.Time => LoopClock.Instance;

    ClockOff? IClusterClient.ClockFault => null;

    EventLoop IClusterClient.Loop => _loop;

    [Fact]
    public async Task Slow_commands_on_large_values_should_let_the_loop_poll_between_them()
    {
        _stored = new byte[TimeSlice.LargeValueBytes];
        var (iteration, iterations) = (0, new List<int>());
        _loop.Post(Count, this);

        await RunAsync(count: 8, keys: 4, KeyAccess.Read, _ =>
        {
            iterations.Add(iteration);
            return Work(TimeSlice.Length);
        });

        // Within an iteration, a command may run before or after the counter, so two commands can see the same number.
        Assert.All(iterations.CountBy(number => number), seen => Assert.InRange(seen.Value, 1, 2));

        void Count(object state)
        {
            iteration++;
            if (iterations.Count < 8) _loop.PostAfter(0, Count, state);
        }
    }

    [Fact]
    public async Task Batch_should_end_at_its_time_limit_within_one_work_item()
    {
        await RunAsync(count: 6, keys: 1, KeyAccess.Read, _ => Work(CallBatch.TimeLimit));

        // The first read serves only the command that caused it. The others run in batches of two.
        Assert.Equal(4, _reads);
    }

    [Fact]
    public async Task Batch_should_end_when_its_replies_are_large()
    {
        var reply = RespValue.Bulk(new byte[1 << 20]);

        await RunAsync(count: 4, keys: 1, KeyAccess.Overwrite, key =>
        {
            key.Set(_stored, "", null);
            return reply;
        });

        Assert.Equal(4, _writes);
    }

    public void Dispose() => _loop.Dispose();

    async ValueTask IClusterClient.DelayAsync(int milliseconds) => await _loop.DelayAsync(milliseconds);

    async ValueTask<ClientReply> IClusterClient.SendAsync(IProtocolMessage request)
    {
        await _loop.DelayAsync(0);
        if (request is WriteRequest)
        {
            _writes++;
            return new Written(default, "", "");
        }

        _reads++;
        return new Found([new VersionedValue(_stored, "", false, "")], default, "", "", false);
    }

    private static RespValue Work(TimeSpan duration)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(startedAt) < duration) Thread.SpinWait(100);
        return RespValue.Ok;
    }

    private Task RunAsync(int count, int keys, KeyAccess access, Func<KeyState, RespValue> apply)
    {
        var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(_ => started.SetResult(Task.WhenAll(Enumerable.Range(0, count).Select(StartAsync))), this);
        return started.Task.Unwrap().WaitAsync(Eventually.Limit);

        Task StartAsync(int number) =>
            _queues.RunAsync(new CommandOperation([(byte)(number % keys)], access, (key, _) => apply(key), default)).AsTask();
    }
}
