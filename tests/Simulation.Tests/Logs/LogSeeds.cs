using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Shared setup for the randomized log tests.</summary>
internal static class LogSeeds
{
    /// <summary>Short timeouts and small pages, so that a run hits many limits.</summary>
    public static PersistenceSettings Settings { get; } = new()
    {
        RequestTimeout = TimeSpan.FromMilliseconds(400),
        Timeout = TimeSpan.FromSeconds(3),
        HeadInterval = 8,
        ReadAhead = 8,
    };

    /// <summary>Runs a simulation whose continuations execute synchronously, in event order.</summary>
    public static T InOrder<T>(Func<T> run)
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            return run();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }
}
