using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A part of a tenant's window. The default holds nothing.</summary>
internal readonly record struct Permit(int Generation, int Cost);

/// <summary>One tenant's requests in flight, and those that wait for <see cref="FairAdmission"/>. Thread-safe.</summary>
/// <remarks>
/// Only the permits of the last two generations count. An older request is waiting for a lock or a lost node, and must not keep out the
/// tenant's others, one of which may be about to release that lock. A permit that is never returned does no harm for the same reason.
/// </remarks>
internal sealed class FairShare
{
    private const int Slots = 4;
    private const int AveragedResponses = 16;
    private const int AveragedGenerations = 16;

    private readonly int[] _inFlight = new int[Slots];
    private readonly Queue<(int Cost, Action<Permit> OnTurn)> _waiting = new();
    private volatile int _generation;
    private volatile int _waitingCost;
    private int _responseCostSum;
    private int _recentCost;

    public int InFlight => Volatile.Read(ref SlotOf(_generation)) + Volatile.Read(ref SlotOf(_generation - 1));

    public int WaitingCost => _waitingCost;

    /// <summary>The mean cost of recent responses. It is added to each request, whose size does not tell how much it will read.</summary>
    public int ResponseCost => _responseCostSum / AveragedResponses;

    /// <summary>The cost of the completed requests. It decays with each generation.</summary>
    public int RecentCost => _recentCost;

    /// <summary>The latest tick at which the tenant sent a request; 0 while it is inactive. Set by <see cref="FairAdmission"/>.</summary>
    public long SeenAt { get; set; }

    public Permit Take(int cost)
    {
        var generation = _generation;
        Interlocked.Add(ref SlotOf(generation), cost);
        return new Permit(generation, cost);
    }

    public void Return(Permit permit)
    {
        if (_generation - permit.Generation <= 1) Interlocked.Add(ref SlotOf(permit.Generation), -permit.Cost);
    }

    /// <summary>Updates <see cref="ResponseCost"/> and <see cref="RecentCost"/>. A race between threads only loses a sample.</summary>
    public void RecordResponse(Permit permit, int cost)
    {
        _recentCost += permit.Cost;
        var sum = _responseCostSum;
        _responseCostSum = sum - (sum / AveragedResponses) + cost;
    }

    /// <summary>Begins a generation. Only one thread may call it at a time.</summary>
    public void Age()
    {
        Volatile.Write(ref SlotOf(_generation + 1), 0);
        _generation++;
        _recentCost -= _recentCost / AveragedGenerations;
    }

    public void Enqueue(int cost, Action<Permit> onTurn)
    {
        Invariant.Assert(cost > 0);
        lock (_waiting)
        {
            _waiting.Enqueue((cost, onTurn));
            _waitingCost += cost;
        }
    }

    /// <summary>Gives turns in the order of arrival until a window is full. The last one may exceed it.</summary>
    public void Dispatch(int window)
    {
        if (_waitingCost == 0 || InFlight >= window) return;
        lock (_waiting)
        {
            while (InFlight < window && _waiting.TryDequeue(out var next))
            {
                next.OnTurn(Take(next.Cost));
                _waitingCost -= next.Cost;
            }
        }
    }

    private ref int SlotOf(int generation) => ref _inFlight[generation & (Slots - 1)];
}
