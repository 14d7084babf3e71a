using System.Runtime.CompilerServices;

namespace AkkaKv.Node.Tests;

/// <summary>Limits background workloads, which would otherwise take the CPU from the operation under test.</summary>
internal static class Workload
{
    /// <summary>The first iterations run at full speed, so that even a short test sends enough requests.</summary>
    private const int UnpacedIterations = 100;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    /// <summary>Yields the iteration numbers 0, 1, 2 and so on until <paramref name="stop"/> is canceled.</summary>
    public static async IAsyncEnumerable<int> IterationsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        using var timer = new PeriodicTimer(Interval);
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            yield return number;
            if (number >= UnpacedIterations) await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }
}
