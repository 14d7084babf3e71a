using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tracks whether this node may hold the only copy of a write that it acknowledged at the default quorum. A node in a tiebreaker reports
/// <see cref="NodeFeature.SecondCopies"/> once it cannot, and backups then do without it. Thread-safe.
/// </summary>
/// <remarks>
/// <para>New writes have a second copy (<see cref="TiebreakerQuorums"/>). Those that an earlier release acknowledged may lack it, and so
/// may those from before the data center became a tiebreaker. They are ruled out once the node has no hints, and has compared each of its
/// partitions with an owner in a larger data center. Hints alone are no proof, because a crash can precede them.</para>
/// <para>The result is stored with the directory's start count, and applies only to the next start. An earlier release raises that count
/// without storing a result, so a rollback invalidates it.</para>
/// </remarks>
internal sealed class SoleCopies
{
    private readonly Lock _gate = new();
    private readonly ReplicaId _self;
    private readonly PeerProgressFile _progress;
    private readonly ulong _starts;

    /// <summary>The partitions that were compared with a larger data center since <see cref="_sinceEpoch"/>.</summary>
    private readonly HashSet<int> _compared = [];

    /// <summary>The current ring; null unless it requires a second copy of all writes in this node's data center.</summary>
    private RingDocument? _ring;

    /// <summary>Every ring from this epoch on has required second copies, and has had the same number of partitions.</summary>
    private long _sinceEpoch;
    private bool _mayExist;
    private volatile bool _areRuledOut;

    /// <param name="self">This node.</param>
    /// <param name="progress">Stores the result.</param>
    /// <param name="starts">How many times a node has started with the data directory, including this one.</param>
    public SoleCopies(ReplicaId self, PeerProgressFile progress, ulong starts)
    {
        (_self, _progress, _starts) = (self, progress, starts);
        var wereRuledOut = progress.Of(self) is { } last && last.Starts + 1 == starts && last.Features.Contains(NodeFeature.SecondCopies);
        _mayExist = starts != 1 && !wereRuledOut;
    }

    public bool AreRuledOut => _areRuledOut;

    public void Use(RingDocument ring)
    {
        // Until it is a member, the node coordinates nothing.
        if (ring.Members.FirstOrDefault(member => member.ReplicaId == _self) is not { } self) return;
        var needsSecondCopies = ring.Partitions.All(partition => TiebreakerQuorums.NeedsSecondCopy(ring, partition, self.DataCenter));
        lock (_gate)
        {
            if (_ring?.Partitions.Length != ring.Partitions.Length)
            {
                _compared.Clear();
                _sinceEpoch = ring.Epoch;
            }

            _ring = needsSecondCopies ? ring : null;
            _mayExist |= !needsSecondCopies;
            Publish();
        }
    }

    /// <summary>Records a completed anti-entropy exchange.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="peer">The owner with which it was compared.</param>
    /// <param name="ringEpoch">The ring under which the exchange began.</param>
    public void OnCompared(int partition, ReplicaId peer, long ringEpoch)
    {
        lock (_gate)
        {
            if (_ring is not { } ring || !_mayExist || ringEpoch < _sinceEpoch) return;
            if (ring.Members.Any(member => member.ReplicaId == peer && TiebreakerQuorums.CanHoldSecondCopy(ring, member)))
                _compared.Add(partition);
        }
    }

    /// <summary>Rules out sole copies if it can. Called regularly.</summary>
    public void Check(bool hasHints)
    {
        lock (_gate)
        {
            if (_ring is not { } ring || !_mayExist || hasHints) return;
            var owned = Enumerable.Range(0, ring.Partitions.Length)
                .Where(partition => ring.Partitions[partition].Readers.Any(owner => ring.Members[owner].ReplicaId == _self));
            if (!owned.All(_compared.Contains)) return;
            _mayExist = false;
            Publish();
        }
    }

    private void Publish()
    {
        _areRuledOut = !_mayExist;
        if (_areRuledOut || _progress.Of(_self) is not null)
            _progress.NoteOwn(_self, _starts, _areRuledOut ? [NodeFeature.SecondCopies] : []);
    }
}
