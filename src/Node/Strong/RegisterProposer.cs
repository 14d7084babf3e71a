using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The Paxos proposer for one strong key. It runs one round at a time, and batches the requests that arrive meanwhile into the next.
/// </summary>
/// <remarks>
/// <code>
/// Start     requests are waiting; with a cached promise ---------+
///   |                                                            |
/// Prepare   replicas promise a ballot and return their records   |
///   |                                                            v
/// Accept    apply the waiting requests to the newest register, and ask all replicas to accept the result
///   |
/// Finish    a majority has accepted: respond to the requests; the votes double as a promise for the next ballot
/// </code>
/// <para>If a round fails, the requests that may have taken effect join the next round after a randomized backoff. That round discovers
/// their outcome, because the register remembers recent writes.</para>
/// </remarks>
/// <param name="coordinator">Sends requests to the replicas.</param>
/// <param name="rowKey">The row key.</param>
internal sealed class RegisterProposer(RegisterCoordinator coordinator, byte[] rowKey)
{
    /// <summary>The backoff stops growing after this many consecutive failures.</summary>
    private const int MaximumDoublings = 5;

    private readonly Token _token = Node.RowKey.TokenOf(rowKey);
    private readonly ReadOnlyMemory<byte> _key = Node.RowKey.KeyOf(rowKey);
    private readonly List<RegisterCall> _waiting = [];
    private bool _isBusy;
    private int _failures;
    private long _sentAt;

    /// <summary>The deadline of the current phase. Requests that arrive during it may have a later one.</summary>
    private long _deadline;

    /// <summary>The duration of the last successful phase; at least 1 ms.</summary>
    private long _roundTripMilliseconds = 1;

    public byte[] RowKey { get; } = rowKey;

    private int BackoffFactor => 1 << Math.Min(_failures, MaximumDoublings);

    /// <summary>Queues a request for this round or the next.</summary>
    public void Submit(RegisterCall call)
    {
        _waiting.Add(call);
        if (_isBusy) return;
        _isBusy = true;
        Start();
    }

    private void Start()
    {
        Invariant.Assert(_isBusy);
        _waiting.RemoveAll(call => call.IsOver);
        if (_waiting.Count == 0)
        {
            coordinator.End(this);
            return;
        }

        var ring = coordinator.Ring;
        if (!ring.Conflicts.IsStrong(_key.Span))
        {
            // The key is ordinary again, so its replicas must not vote on it. Requests that were never proposed can be rerouted.
            foreach (var call in _waiting) call.Respond(call.IsRepeated ? new RequestTimeout(0, 0) : new StaleRing(ring.Epoch));
            coordinator.End(this);
            return;
        }

        if (ring.MajorityOf(ring.PartitionOf(_token)).Unreachable(coordinator.Environment.IsReachable) is { } failure)
        {
            // Nothing is sent, so requests that were never proposed cannot take effect.
            Reject(failure);
            BackOff();
            return;
        }

        var promise = coordinator.Promises.Take(RowKey);
        if (promise is not null && ring.PartitionAt(ring.PartitionOf(_token)).ChangedInEpoch <= promise.RingEpoch)
            Accept(ring, promise.Ballot, promise.Register, informed: 0);
        else
            Prepare(ring);
    }

    private void Prepare(Ring ring)
    {
        var (ballot, queued) = (coordinator.NewBallot(), _waiting.Count);
        Broadcast(
            ring,
            new RegisterPrepare(_key, ballot),
            _waiting,
            tally => Accept(ring, ballot, tally.Newest, tally.IsAgreed ? queued : 0),
            TryLater);
    }

    /// <summary>Applies the waiting requests, and asks the replicas to accept the result.</summary>
    /// <param name="ring">The ring under which the replicas promised the ballot.</param>
    /// <param name="ballot">The promised ballot.</param>
    /// <param name="held">The newest register that the replicas hold.</param>
    /// <param name="informed">
    /// How many of the waiting requests can skip the accept phase if they change nothing. These are the requests that arrived before the
    /// prepare was sent, provided that a majority holds the register. For later requests, the register may be stale.
    /// </param>
    private void Accept(Ring ring, Ballot ballot, Register held, int informed)
    {
        if (coordinator.ClockFault is { } off)
        {
            Reject(off);
            BackOff();
            return;
        }

        // Requests that timed out during the prepare phase are not applied.
        informed -= _waiting.Take(informed).Count(call => call.IsOver);
        _waiting.RemoveAll(call => call.IsOver);

        if (held.Revision < (ulong)ring.Document.RevisionFloor)
        {
            // A recovery may have lost later revisions. The replicas must accept the raised revision before a client sees it.
            held = held with { Revision = (ulong)ring.Document.RevisionFloor };
            if (!held.IsDeleted) informed = 0;
        }

        // Batch no more writes than the register remembers, so that each one can be deduplicated after a failure.
        var batch = _waiting.GetRange(0, Math.Min(_waiting.Count, Register.RememberedLimit));
        _waiting.RemoveRange(0, batch.Count);
        var (next, now) = (held, coordinator.Environment.Clocks.PhysicalMilliseconds);
        var replies = new ClientReply[batch.Count];
        for (var i = 0; i < replies.Length; i++)
            (next, replies[i]) = coordinator.Leases.Apply(RowKey, batch[i], next, now, coordinator.Now);
        Invariant.Assert(next.Revision >= held.Revision);
        if (batch.Count <= informed && ReferenceEquals(next, held))
        {
            Finish(ballot);
            return;
        }

        foreach (var call in batch) call.MayTakeEffect();
        var following = coordinator.BallotAfter(ballot);
        var record = RegisterCodec.Encode(RegisterRecord.Proposed(ballot, next));
        Broadcast(ring, new RegisterAccept(_key, record), batch, _ => Finish(following), tally =>
        {
            _waiting.InsertRange(0, batch);
            TryLater(tally);
        });

        void Finish(Ballot promised)
        {
            _failures = 0;
            coordinator.Promises.Keep(RowKey, new RegisterPromise(ring.Epoch, promised, next));
            for (var i = 0; i < replies.Length; i++)
            {
                coordinator.Leases.Decided(RowKey, batch[i].Request, replies[i], coordinator.Now);
                batch[i].Respond(replies[i]);
            }

            Start();
        }
    }

    /// <summary>Handles a failed round. If too few replicas are reachable, rejects the requests that cannot have taken effect.</summary>
    private void TryLater(RegisterTally tally)
    {
        if (tally.NotEnough is { } failure) Reject(failure, onlyExpired: coordinator.Now >= _deadline);
        BackOff();
    }

    /// <summary>
    /// Restarts after a randomized exponential backoff, because competing coordinators preempt each other's ballots.
    /// </summary>
    private void BackOff()
    {
        var longest = _roundTripMilliseconds * BackoffFactor;
        _failures++;
        coordinator.After(coordinator.Environment.Random.NextInt64(longest) + 1, Start);
    }

    /// <summary>Rejects the waiting requests that cannot have taken effect.</summary>
    private void Reject(RequestFailure failure, bool onlyExpired = false)
    {
        var rejected = _waiting.FindAll(call => !call.IsRepeated && (!onlyExpired || call.Deadline <= _deadline));
        foreach (var call in rejected) call.Respond(failure);
        _waiting.RemoveAll(call => call.IsOver);
    }

    /// <summary>Sends a request to all replicas, and waits until the latest deadline among the calls.</summary>
    private void Broadcast(
        Ring ring, ReplicaRequest request, List<RegisterCall> calls, Action<RegisterTally> then, Action<RegisterTally> otherwise)
    {
        _sentAt = coordinator.Now;
        var minimumWait = coordinator.Environment.ResendMilliseconds * BackoffFactor;
        _deadline = Math.Max(calls.Max(call => call.Deadline!.Value), _sentAt + minimumWait);
        coordinator.Broadcast(ring, request, _deadline, tally =>
        {
            _roundTripMilliseconds = Math.Max(1, coordinator.Now - _sentAt);
            then(tally);
        }, otherwise);
    }
}
