using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One tenant's requests in flight, and those that wait for <see cref="FairAdmission"/>. Thread-safe.</summary>
/// <remarks>
/// Only the permits of the last two generations count. An older request is waiting for a lock or a lost node, and must not keep out the
/// tenant's others, one of which may be about to release that lock. A permit that is never returned does no harm for the same reason.
/// </remarks>
internal sealed class FairShare
{
    /// <summary>A multi-key request ages this much more slowly, because its keys take several round trips.</summary>
    private const int SplitGenerations = 6;
    private const int AveragedResponses = 16;
    private const int AveragedGenerations = 16;
    private const int AveragedTicks = 32;

    private readonly AgingCount _inFlight = new();
    private readonly AgingCount _splitInFlight = new();
    private readonly Queue<(int Cost, int CostBehind, Action<Permit> OnTurn)> _waiting = new();
    private volatile int _waitingCost;

    /// <summary>The requests that connections hold behind their waiting turns.</summary>
    private long _costBehind;
    private int _responseCostSum;
    private int _recentCost;

    public int InFlight => _inFlight.Value + _splitInFlight.Value;

    public int WaitingCost => _waitingCost;

    /// <summary>The mean cost of recent responses. It is added to each request, whose size does not tell how much it will read.</summary>
    public int ResponseCost => _responseCostSum / AveragedResponses;

    /// <summary>The cost of the completed requests. It decays with each generation.</summary>
    public int RecentCost => _recentCost;

    /// <summary>The mean cost of the running and waiting requests at recent ticks.</summary>
    public double Demand { get; private set; }

    /// <summary>The latest tick at which the tenant sent a request; 0 while it is inactive. Set by <see cref="FairAdmission"/>.</summary>
    public long SeenAt { get; set; }

    public Permit Take(int cost, bool isSplit = false) => (isSplit ? _splitInFlight : _inFlight).Take(cost);

    /// <summary>Updates <see cref="ResponseCost"/> and <see cref="RecentCost"/>. A race between threads only loses a sample.</summary>
    public void RecordResponse(Permit permit, int cost)
    {
        _recentCost += permit.Cost;
        var sum = _responseCostSum;
        _responseCostSum = sum - (sum / AveragedResponses) + cost;
    }

    /// <summary>Updates <see cref="Demand"/>. Only one thread may call it at a time.</summary>
    public void SampleDemand() => Demand += (InFlight + WaitingCost + Volatile.Read(ref _costBehind) - Demand) / AveragedTicks;

    /// <summary>Begins a generation. Only one thread may call it at a time.</summary>
    public void Age()
    {
        if (_inFlight.Age() % SplitGenerations == 0) _splitInFlight.Age();
        _recentCost -= _recentCost / AveragedGenerations;
    }

    public void Enqueue(int cost, int costBehind, Action<Permit> onTurn)
    {
        Invariant.Assert(cost > 0);
        lock (_waiting)
        {
            _waiting.Enqueue((cost, costBehind, onTurn));
            _costBehind += costBehind;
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
                _costBehind -= next.CostBehind;
            }
        }
    }
}
