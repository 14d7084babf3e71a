using System.Diagnostics;

namespace AkkaKv.Cluster.Tests;

/// <summary>Waits for what processes do in their own time.</summary>
internal static class Wait
{
    private static readonly TimeSpan ShortestPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Polls until a condition holds, at an interval that grows with the wait.</summary>
    /// <param name="limit">The longest time.</param>
    /// <param name="holds">Whether it holds.</param>
    /// <param name="what">What must hold, for people.</param>
    /// <param name="describeAsync">How things stand where it did not happen; null for nothing to add.</param>
    public static async Task UntilAsync(TimeSpan limit, Func<Task<bool>> holds, string what, Func<Task<string>>? describeAsync = null)
    {
        var watch = Stopwatch.StartNew();
        using var polls = new PeriodicTimer(ShortestPollInterval);
        while (!await holds())
        {
            if (watch.Elapsed > limit) Assert.Fail($"Not within {limit}: {what}. {(describeAsync is null ? "" : await describeAsync())}");
            polls.Period = TimeSpan.FromTicks(Math.Clamp(watch.Elapsed.Ticks / 10, ShortestPollInterval.Ticks, LongestPollInterval.Ticks));
            await polls.WaitForNextTickAsync();
        }
    }

    /// <inheritdoc cref="UntilAsync(TimeSpan, Func{Task{bool}}, string, Func{Task{string}})"/>
    public static Task UntilAsync(TimeSpan limit, Func<bool> holds, string what) => UntilAsync(limit, () => Task.FromResult(holds()), what);
}
