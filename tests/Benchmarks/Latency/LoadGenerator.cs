using System.Collections.Concurrent;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>
/// The program of a <see cref="LoadProcess"/>. It writes every row, measures the peak rate, and then sends puts and gets of random rows at
/// a fixed rate. No request waits for another, and latency counts from the time at which a request was due.
/// </summary>
internal sealed class LoadGenerator(IClusterDriver driver, LoadRows rows)
{
    private const int PeakConcurrency = 64;

    /// <summary>The JIT takes up to a third of the CPU time at first.</summary>
    private const int WarmUpSeconds = 12;

    /// <summary>Long enough to span several flushes and compactions.</summary>
    private const int PeakSeconds = 18;

    private readonly ConcurrentQueue<LatencySample> _samples = new();

    public static async Task<int> RunAsync()
    {
        var plan = JsonSerializer.Deserialize<LoadPlan>((await Console.In.ReadLineAsync())!)!;
        using var hedges = new HedgeLog();
        await using IClusterDriver driver =
            plan.IsEtcd ? new FailoverEtcdDriver(plan.Addresses) : new DefaultClientDriver(plan.Addresses, plan.IsHttpOnly, hedges);
        var rows = new LoadRows(plan.Rows);
        await new DriverTarget(driver, rows).FillAsync(CancellationToken.None);

        var generator = new LoadGenerator(driver, rows);
        await generator.MeasurePeakAsync(WarmUpSeconds);
        Console.WriteLine(JsonSerializer.Serialize(await generator.MeasurePeakAsync(PeakSeconds)));

        var stopped = OnOwnThread(() => Console.ReadLine());
        await OnOwnThread(() => generator.Pace(plan.Rate, stopped));
        Console.WriteLine(JsonSerializer.Serialize(new LatencyResult([.. generator._samples], hedges.Times)));
        return 0;
    }

    private static Task OnOwnThread(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<double> MeasurePeakAsync(int seconds)
    {
        var (end, done) = (MonotonicClock.Now + (long)(seconds * 1e9), 0);
        await Task.WhenAll(Enumerable.Range(0, PeakConcurrency).Select(async lane =>
        {
            var random = new Random(lane);
            while (MonotonicClock.Now < end)
            {
                if (await SendAsync(lane, random.Next(rows.Count), isWrite: random.Next(2) == 0) is null) Interlocked.Increment(ref done);
            }
        }));
        return (double)done / seconds;
    }

    private void Pace(double perSecond, Task stopped)
    {
        using var inFlight = new CountdownEvent(1);
        var (random, begin) = (new Random(PeakConcurrency), MonotonicClock.Now);
        for (var number = 0; !stopped.IsCompleted; number++)
        {
            var dueAt = begin + (long)(number / perSecond * 1e9);
            MonotonicClock.WaitUntil(dueAt);
            inFlight.AddCount();
            _ = MeasureAsync(number, random.Next(rows.Count), isWrite: random.Next(2) == 0, dueAt);
        }

        inFlight.Signal();
        inFlight.Wait();

        async Task MeasureAsync(int lane, int row, bool isWrite, long dueAt)
        {
            var late = (MonotonicClock.Now - dueAt) / 1e6f;
            var failure = await SendAsync(lane, row, isWrite).ConfigureAwait(false);
            _samples.Enqueue(new LatencySample(dueAt, isWrite, late, (MonotonicClock.Now - dueAt) / 1e6f, failure));
            inFlight.Signal();
        }
    }

    /// <summary>Returns the kind of failure, or null on success.</summary>
    private async ValueTask<string?> SendAsync(int lane, int row, bool isWrite)
    {
        try
        {
            if (isWrite) return (await driver.PutAsync(lane, rows.Key(row), rows.Value(row), w: 2).ConfigureAwait(false)).Failure;
            var answer = await driver.GetAsync(lane, rows.Key(row), r: 2).ConfigureAwait(false);
            return answer.Failure ?? (rows.IsValue(row, answer.Value, isCompared: true) ? null : "WrongValue");
        }
        catch (Exception exception)
        {
            return exception.GetType().Name;
        }
    }
}
