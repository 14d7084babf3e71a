using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>The result of applying one operation to consecutive numbers, with many requests in flight.</summary>
/// <param name="Done">The operation succeeded for the numbers from 0 to just below this one.</param>
/// <param name="Seconds">The time taken.</param>
/// <param name="IsPartial">Whether the time limit ended the sweep.</param>
internal sealed record Sweep(int Done, double Seconds, bool IsPartial)
{
    public double PerSecond => Done / Seconds;

    /// <exception cref="InvalidOperationException">An operation failed.</exception>
    public static async Task<Sweep> RunAsync(
        int count, int concurrency, TimeSpan limit, Func<int, ValueTask<string?>> operateAsync, CancellationToken stop)
    {
        var clock = Stopwatch.StartNew();
        var taken = 0;
        string? failure = null;
        await Task.WhenAll(Enumerable.Range(0, concurrency).Select(_ => Task.Run(WorkAsync, CancellationToken.None)));
        stop.ThrowIfCancellationRequested();
        return failure is null
            ? new Sweep(Math.Min(taken, count), clock.Elapsed.TotalSeconds, taken < count)
            : throw new InvalidOperationException($"A request failed after about {Math.Min(taken, count)} rows: {failure}.");

        async Task WorkAsync()
        {
            while (failure is null && !stop.IsCancellationRequested && clock.Elapsed < limit)
            {
                var number = Interlocked.Increment(ref taken) - 1;
                if (number >= count)
                    return;
                if (await operateAsync(number).ConfigureAwait(false) is { } failed)
                    failure = failed;
            }
        }
    }
}
