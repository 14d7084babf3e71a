namespace AkkaKv.Simulation.Tests;

/// <summary>Virtual time and its scheduled events. Simultaneous events run in the order in which they were added.</summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<Action, (long At, long Order)> _events = new();
    private long _lastOrder;

    /// <summary>Microseconds since the start of the run.</summary>
    public long Now { get; private set; }

    public void After(long microseconds, Action action) => _events.Enqueue(action, (Now + microseconds, ++_lastOrder));

    /// <summary>Runs the next event.</summary>
    /// <returns>False if there is none.</returns>
    public bool Step()
    {
        if (!_events.TryDequeue(out var action, out var when)) return false;
        Now = when.At;
        RunInline(action);
        return true;
    }

    /// <summary>Runs an action that may complete tasks. Under the test runner's context, they would continue on another thread.</summary>
    public static void RunInline(Action action)
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            action();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }
}
