namespace AkkaKv.Node;

/// <summary>Bounds the large transactions that run on a node, and lets the others wait in order. Thread-safe.</summary>
/// <remarks>A transaction that waits holds no intent, so the running ones never wait for it.</remarks>
internal sealed class LargeSlots(TransactionEnvironment environment)
{
    /// <summary>The request memory that a running transaction is charged, besides its input and its reply.</summary>
    private const long SlotBytes = 16 * 1024 * 1024;

    private const int WaitingLimit = 1_024;
    private const int PollMilliseconds = 5;

    private readonly int _slots = (int)Math.Clamp(environment.Memory.Limit / (2 * SlotBytes), 2, 8);
    private readonly Lock _gate = new();
    private readonly List<object> _waiting = [];
    private int _running;

    public MemoryAccount Memory { get; } = environment.Memory.Open("large-transactions", long.MaxValue);

    /// <summary>Waits for a slot until a deadline. If this returns true, <see cref="Leave"/> must follow.</summary>
    public async ValueTask<bool> TryEnterAsync(long deadline)
    {
        var ticket = new object();
        lock (_gate)
        {
            if (_waiting.Count == WaitingLimit) return false;
            _waiting.Add(ticket);
        }

        while (environment.Now < deadline)
        {
            var ahead = TryEnter(ticket);
            if (ahead == 0) return true;
            await environment.Cluster.DelayAsync(ahead * PollMilliseconds).ConfigureAwait(false);
        }

        lock (_gate) _waiting.Remove(ticket);
        return false;
    }

    public void Leave()
    {
        Memory.Return(SlotBytes);
        lock (_gate) _running--;
    }

    /// <summary>Returns how many transactions must end first; 0 if the ticket has got a slot.</summary>
    private int TryEnter(object ticket)
    {
        lock (_gate)
        {
            var ahead = _waiting.IndexOf(ticket) + 1 + _running - _slots;
            if (ahead > 0) return ahead;
            _waiting.Remove(ticket);
            _running++;
        }

        Memory.Take(SlotBytes);
        return 0;
    }
}
