using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates a <see cref="ReadKeys"/>: looks at a majority of each key, with one message per replica and look.</summary>
/// <remarks>
/// <para>A key is <em>settled</em> if its whole majority shows the same accepted ballot, which is the rule for a single read. A snapshot
/// looks twice, and all first looks end before any second look begins. Accepted ballots only increase, so a key that is settled on the same
/// ballot in both looks had that register at the instant between them.</para>
/// <code>
/// One remote replica    local, peer (two passes in one message), local    one round trip
/// Otherwise             all replicas, all replicas                        two round trips
/// </code>
/// <para>One look is not enough, even if each replica reads atomically: two replicas can agree on a pair of registers that were never
/// chosen at the same time.</para>
/// <para>The operation writes nothing and reports no error. After a rejection or a delay it starts over once, with other replicas. If that
/// fails too, or the ring changes, every key is unsettled.</para>
/// </remarks>
internal sealed class VectorReadOperation : Operation
{
    /// <summary>The second attempt may take this many hedging delays.</summary>
    private const int SecondAttemptDelays = 8;

    /// <summary>The queries of the current round that have no response yet.</summary>
    private readonly List<(ulong Number, VectorPart Part)> _waiting = new(2);
    private readonly VectorPlan _plan;

    /// <summary>The replicas that made the first attempt fail, and have not responded since. Null during the first attempt.</summary>
    private List<ReplicaId>? _failed;
    private ReadKeys _request = null!;
    private int _nextRound;
    private long _beganAt;

    public VectorReadOperation(Coordinator coordinator)
        : base(coordinator) => _plan = new VectorPlan(coordinator.Environment.Self, HealthOf);

    protected override TokenRange Tokens => TokenRange.All;

    private RegisterCoordinator Registers => Coordinator.Registers;

    /// <summary>Assigns a new request to this object.</summary>
    public VectorReadOperation Reset(ulong ticket, Ring ring, long deadline, ReadKeys request)
    {
        Reset(ticket, ring, deadline);
        _request = request;
        _failed = null;
        return this;
    }

    public override void Clear()
    {
        base.Clear();
        _plan.Clear();
        _request = null!;
    }

    public override void Begin()
    {
        _plan.Choose(_request, Ring);
        _nextRound = 0;
        _beganAt = Coordinator.Now;
        _waiting.Clear();
        Advance();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (TakeWaiting(number) is not { } part)
        {
            // The replica was only a little late for the first attempt.
            if (reply is RegisterVector) _failed?.Remove(from);
            return;
        }

        if (reply is not RegisterVector vector || vector.Entries.Length != part.Indexes.Count)
        {
            StartOverWithout([from]);
            return;
        }

        if (part.FirstLook is null) part.FirstLook = vector;
        else part.SecondLook = vector;
        Advance();
    }

    public override void OnTick()
    {
        var allowedDelays = _failed is null ? 1 : SecondAttemptDelays;
        if ((Coordinator.Now - _beganAt) / allowedDelays < Coordinator.HedgeAfterMilliseconds) return;
        StartOverWithout(_waiting.ConvertAll(query => query.Part.Replica));
    }

    public override void OnStaleRing() => RespondAndEnd(Unsettled());

    public override ClientReply TimedOut() => Unsettled();

    protected override void OnRingChanged() => RespondAndEnd(Unsettled());

    private ReplicaHealth HealthOf(ReplicaId replica)
    {
        var health = Coordinator.Ranking.HealthOf(replica);
        return health != ReplicaHealth.Unreachable && _failed?.Contains(replica) == true ? ReplicaHealth.Failed : health;
    }

    private VectorPart? TakeWaiting(ulong number)
    {
        for (var index = 0; index < _waiting.Count; index++)
        {
            var (waitingNumber, part) = _waiting[index];
            if (waitingNumber != number) continue;
            _waiting.RemoveAt(index);
            return part;
        }

        return null;
    }

    private void Advance()
    {
        while (_waiting.Count == 0 && _nextRound < _plan.Rounds.Count) Ask(_plan.Rounds[_nextRound++]);
        if (_waiting.Count == 0) Finish();
    }

    private void Ask(IReadOnlyList<VectorPart> round)
    {
        for (var index = 0; index < round.Count; index++)
        {
            var part = round[index];
            var query = part.FirstLook is null ? part.Query! : part.Query! with { WantsRecords = false };
            _waiting.Add((Coordinator.Send(this, part.Replica, query), part));
        }
    }

    /// <summary>Both looks are repeated, because the looks of different attempts do not enclose one instant.</summary>
    private void StartOverWithout(List<ReplicaId> replicas)
    {
        if (_failed is not null)
        {
            RespondAndEnd(Unsettled());
            return;
        }

        _failed = replicas;
        Begin();
    }

    private void Finish()
    {
        _failed?.ForEach(Coordinator.Ranking.OnLagged);
        Coordinator.RecordReadLatency(Coordinator.Now - _beganAt);
        var now = Coordinator.Environment.Clocks.PhysicalMilliseconds;
        var registers = VectorTally.ChosenRegisters(_plan.Parts, _request.Keys.Count);
        for (var index = 0; index < registers.Length; index++)
        {
            if (registers[index] is { } chosen) registers[index] = Registers.ShownWithoutRound(chosen, now);
        }

        RespondAndEnd(new KeysRead(registers, now) { OmittedBytes = VectorTally.OmittedBytes(_plan.Parts) });
    }

    private KeysRead Unsettled() => new(new Register?[_request.Keys.Count], Now: 0);
}
