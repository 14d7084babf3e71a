using System.Diagnostics;

namespace AkkaKv.Node.Tests;

/// <summary>Waits for an expected event, and names it on a timeout.</summary>
internal static class Eventually
{
    private static readonly TimeSpan ShortestPollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestPollInterval = TimeSpan.FromMilliseconds(200);

    public static TimeSpan Limit { get; } = TimeSpan.FromSeconds(60);

    /// <summary>Waits for a task.</summary>
    public static async Task CompletesAsync(Task task, string what)
    {
        try
        {
            await task.WaitAsync(Limit);
        }
        catch (TimeoutException) when (!task.IsCompleted)
        {
            Assert.Fail($"Not within {Limit.TotalSeconds} s: {what}");
        }
    }

    /// <inheritdoc cref="CompletesAsync(Task, string)"/>
    public static async Task<T> CompletesAsync<T>(Task<T> task, string what)
    {
        await CompletesAsync((Task)task, what);
        return await task;
    }

    /// <summary>Polls until a condition holds. The interval stays short, because some conditions advance a fake clock in small steps.</summary>
    public static Task HoldsAsync(Func<bool> condition, string what) =>
        PollAsync(() => Task.FromResult(condition()), () => what, ShortestPollInterval);

    /// <summary>Polls until a condition holds. The interval grows with the wait, because most such conditions send HTTP requests.</summary>
    public static Task HoldsAsync(Func<Task<bool>> condition, string what) => HoldsAsync(condition, () => what);

    /// <inheritdoc cref="HoldsAsync(Func{Task{bool}}, string)"/>
    /// <param name="condition">The condition to wait for.</param>
    /// <param name="what">Builds the failure message. Evaluated at the timeout, so it can show the latest state.</param>
    public static Task HoldsAsync(Func<Task<bool>> condition, Func<string> what) => PollAsync(condition, what, LongestPollInterval);

    private static async Task PollAsync(Func<Task<bool>> condition, Func<string> what, TimeSpan longestInterval)
    {
        var watch = Stopwatch.StartNew();
        using var polls = new PeriodicTimer(ShortestPollInterval);
        while (!await condition())
        {
            if (watch.Elapsed > Limit) Assert.Fail($"Not within {Limit.TotalSeconds} s: {what()}");
            polls.Period = TimeSpan.FromTicks(Math.Clamp(watch.Elapsed.Ticks / 5, ShortestPollInterval.Ticks, longestInterval.Ticks));
            await polls.WaitForNextTickAsync();
        }
    }
}
