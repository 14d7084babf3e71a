using System.Diagnostics;
using Xunit;

namespace AkkaKv.Testing;

/// <summary>Waits for an expected event, and names it on a timeout.</summary>
public static class Eventually
{
    private static readonly TimeSpan ShortestPollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan ProcessPollInterval = TimeSpan.FromMilliseconds(50);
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
        PollAsync(Limit, () => Task.FromResult(condition()), () => Task.FromResult(what), ShortestPollInterval, ShortestPollInterval);

    /// <summary>Polls until a condition holds. The interval grows with the wait, because most such conditions send HTTP requests.</summary>
    public static Task HoldsAsync(Func<Task<bool>> condition, string what) => HoldsAsync(condition, () => what);

    /// <inheritdoc cref="HoldsAsync(Func{Task{bool}}, string)"/>
    /// <param name="condition">The condition to wait for.</param>
    /// <param name="what">Builds the failure message. Evaluated at the timeout, so it can show the latest state.</param>
    public static Task HoldsAsync(Func<Task<bool>> condition, Func<string> what) =>
        PollAsync(Limit, condition, () => Task.FromResult(what()), ShortestPollInterval, LongestPollInterval);

    /// <summary>Polls the state of other processes until a condition holds.</summary>
    /// <param name="limit">The timeout. The condition is evaluated at least once.</param>
    /// <param name="condition">The condition to wait for.</param>
    /// <param name="what">Names the condition in the failure message.</param>
    /// <param name="describeAsync">Adds the latest state to the failure message.</param>
    public static Task HoldsAsync(TimeSpan limit, Func<Task<bool>> condition, string what, Func<Task<string>>? describeAsync = null) =>
        PollAsync(
            limit, condition, async () => describeAsync is null ? what : $"{what}. {await describeAsync()}",
            ProcessPollInterval, LongestPollInterval);

    /// <summary>Polls the state of other processes until a condition holds.</summary>
    public static Task HoldsAsync(TimeSpan limit, Func<bool> condition, string what) =>
        HoldsAsync(limit, () => Task.FromResult(condition()), what);

    private static async Task PollAsync(
        TimeSpan limit, Func<Task<bool>> condition, Func<Task<string>> what, TimeSpan shortestInterval, TimeSpan longestInterval)
    {
        var watch = Stopwatch.StartNew();
        using var polls = new PeriodicTimer(shortestInterval);
        while (!await condition())
        {
            if (watch.Elapsed > limit) Assert.Fail($"Not within {limit.TotalSeconds} s: {await what()}");
            polls.Period = TimeSpan.FromTicks(Math.Clamp(watch.Elapsed.Ticks / 5, shortestInterval.Ticks, longestInterval.Ticks));
            await polls.WaitForNextTickAsync();
        }
    }
}
