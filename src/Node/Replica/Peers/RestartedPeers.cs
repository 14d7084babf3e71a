using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Gives each peer that has restarted a <see cref="SlowStart"/> as the coordinator of forwarded requests. Thread-safe.</summary>
/// <remarks>Without it, a write that a client sends to another owner would be forwarded to the new process after all.</remarks>
/// <param name="isBehind">Whether this node still holds hints for a peer. The peer is not ready until it has them.</param>
/// <param name="isLoading">Whether a peer reports that it is still loading the indexes of its tables.</param>
/// <param name="time">The clock.</param>
internal sealed class RestartedPeers(Func<ReplicaId, bool> isBehind, Func<ReplicaId, bool> isLoading, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, ulong> _starts = [];
    private readonly Dictionary<ReplicaId, SlowStart> _returning = [];
    private volatile bool _isAnyReturning;

    /// <summary>A lane has opened to a peer, which has been started this many times on its data directory.</summary>
    public void OnConnected(ReplicaId peer, ulong starts)
    {
        lock (_gate)
        {
            var hasRestarted = _starts.TryGetValue(peer, out var before) && before != starts;
            _starts[peer] = starts;
            if (!hasRestarted) return;
            _returning[peer] = new SlowStart();
            _returning[peer].Update(prefersOthers: true, Monotonic.Milliseconds(time));
            _isAnyReturning = true;
        }
    }

    /// <summary>True if another owner should coordinate a request. The slow start begins with the first such request.</summary>
    public bool Avoids(ReplicaId peer, Token token, bool isRead)
    {
        if (!_isAnyReturning) return false;
        lock (_gate)
        {
            if (!_returning.TryGetValue(peer, out var start)) return false;
            var now = Monotonic.Milliseconds(time);
            // The first heartbeat of the new process may arrive after its lane has opened.
            start.Update(prefersOthers: (start.IsSuspended && isBehind(peer)) || isLoading(peer), now);
            if (start.HasEnded(now)) _returning.Remove(peer);
            _isAnyReturning = _returning.Count > 0;
            return !start.Admits(token, isRead, now);
        }
    }

    /// <summary>Forgets the peers that have left the ring.</summary>
    public void Retain(IReadOnlyCollection<ReplicaId> members)
    {
        lock (_gate)
        {
            foreach (var peer in _starts.Keys.Except(members).ToList())
            {
                _starts.Remove(peer);
                _returning.Remove(peer);
            }

            _isAnyReturning = _returning.Count > 0;
        }
    }
}
