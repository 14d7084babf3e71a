using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Has the owners of one strong key agree on changes of its register. One round at a time; requests that come meanwhile share the next one.
/// </summary>
/// <remarks>
/// <code>
/// Start     waiting requests; a promise is kept ------------+
///   |                                                       |
/// Prepare   all owners promise a ballot, tell their records |
///   |                                                       v
/// Accept    apply the waiting requests to the newest register; all owners accept the result
///   |
/// Finish    a majority has: answer the requests; its consents are the promise for the next ballot
/// </code>
/// <para>If a round fails, the requests that may have taken effect go into the next round, after a random wait. That round finds out what became of
/// them, because the register remembers them.</para>
/// </remarks>
/// <param name="coordinator">Asks the owners.</param>
/// <param name="rowKey">The key's row.</param>
internal sealed class RegisterProposer(RegisterCoordinator coordinator, byte[] rowKey)
{
    /// <summary>After this many failures in a row the waits do not get longer.</summary>
    private const int LongestAfter = 5;

    private readonly Token _token = Node.RowKey.TokenOf(rowKey);
    private readonly ReadOnlyMemory<byte> _key = Node.RowKey.KeyOf(rowKey);
    private readonly List<RegisterCall> _waiting = [];
    private bool _isBusy;
    private int _failures;
    private long _askedAt;

    /// <summary>The deadline of the current phase. Requests that arrive during it may have a later one.</summary>
    private long _deadline;

    /// <summary>How long the owners took for the latest question that they answered, at least 1 ms.</summary>
    private long _roundTripMilliseconds = 1;

    /// <summary>The key's row.</summary>
    public byte[] RowKey { get; } = rowKey;

    private int LongerByFailures => 1 << Math.Min(_failures, LongestAfter);

    /// <summary>Takes a request, for this round or the next.</summary>
    public void Submit(RegisterCall call)
    {
        _waiting.Add(call);
        if (_isBusy) return;
        _isBusy = true;
        Start();
    }

    private void Start()
    {
        _waiting.RemoveAll(call => call.IsOver);
        if (_waiting.Count == 0)
        {
            coordinator.End(this);
            return;
        }

        var ring = coordinator.Ring;
        if (!ring.Conflicts.IsStrong(_key.Span))
        {
            // It is ordinary again, and its owners must not vote on it. The next coordinator takes what has not been sent to them.
            foreach (var call in _waiting) call.Answer(call.IsRepeated ? new RequestTimeout(0, 0) : new StaleRing(ring.Epoch));
            coordinator.End(this);
            return;
        }

        if (ring.MajorityOf(ring.PartitionOf(_token)).Unreachable(coordinator.Environment.IsReachable) is { } lacking)
        {
            // Nothing is sent, so what has not been sent before cannot take effect.
            Refuse(lacking);
            Wait();
            return;
        }

        if (coordinator.Promises.Take(RowKey) is { } promise && ring.PartitionAt(ring.PartitionOf(_token)).ChangedInEpoch <= promise.RingEpoch)
            Accept(ring, promise.Ballot, promise.Register, informed: 0);
        else
            Prepare(ring);
    }

    private void Prepare(Ring ring)
    {
        var (ballot, asking) = (coordinator.NewBallot(), _waiting.Count);
        Ask(ring, new RegisterPrepare(_key, ballot), _waiting, tally => Accept(ring, ballot, tally.Newest, tally.IsAgreed ? asking : 0), TryLater);
    }

    /// <summary>Applies the waiting requests, and has the owners accept the result.</summary>
    /// <param name="ring">The ring by which the owners have promised the ballot.</param>
    /// <param name="ballot">The ballot.</param>
    /// <param name="held">The newest register that the owners hold.</param>
    /// <param name="informed">
    /// How many of the waiting requests may be answered by that register, if they change nothing: those that had come before the owners were asked,
    /// if a majority has the register. For the others the answers are too old.
    /// </param>
    private void Accept(Ring ring, Ballot ballot, Register held, int informed)
    {
        if (coordinator.ClockFault is { } off)
        {
            Refuse(off);
            Wait();
            return;
        }

        // Requests that timed out during the prepare phase are not applied.
        informed -= _waiting.Take(informed).Count(call => call.IsOver);
        _waiting.RemoveAll(call => call.IsOver);

        if (held.Revision < (ulong)ring.Document.RevisionFloor)
        {
            // A recovery may have lost later revisions. The owners must accept the raised one before a client sees it.
            held = held with { Revision = (ulong)ring.Document.RevisionFloor };
            if (!held.IsDeleted) informed = 0;
        }

        // No more than the register remembers: after a failure each of them must be recognised.
        var batch = _waiting.GetRange(0, Math.Min(_waiting.Count, Register.RememberedLimit));
        _waiting.RemoveRange(0, batch.Count);
        var (next, now) = (held, coordinator.Environment.Clocks.PhysicalMilliseconds);
        var answers = new ClientReply[batch.Count];
        for (var i = 0; i < answers.Length; i++) (next, answers[i]) = coordinator.Leases.Apply(RowKey, batch[i], next, now, coordinator.Now);
        if (batch.Count <= informed && ReferenceEquals(next, held))
        {
            Finish(ballot);
            return;
        }

        foreach (var call in batch) call.MayTakeEffect();
        var following = coordinator.BallotAfter(ballot);
        var record = RegisterCodec.Encode(RegisterRecord.Proposed(ballot, next));
        Ask(ring, new RegisterAccept(_key, record), batch, _ => Finish(following), tally =>
        {
            _waiting.InsertRange(0, batch);
            TryLater(tally);
        });

        void Finish(Ballot promised)
        {
            _failures = 0;
            coordinator.Promises.Keep(RowKey, new RegisterPromise(ring.Epoch, promised, next));
            for (var i = 0; i < answers.Length; i++)
            {
                coordinator.Leases.Decided(RowKey, batch[i].Request, answers[i], coordinator.Now);
                batch[i].Answer(answers[i]);
            }

            Start();
        }
    }

    /// <summary>A round has failed. If too few owners can be reached, requests that cannot have taken effect are refused.</summary>
    private void TryLater(RegisterTally tally)
    {
        if (tally.NotEnough is { } lacking) Refuse(lacking, onlyExpired: coordinator.Now >= _deadline);
        Wait();
    }

    /// <summary>
    /// Begins again after a random time, which gets longer with each failure: coordinators that compete take each other's promises away.
    /// </summary>
    private void Wait()
    {
        var longest = _roundTripMilliseconds * LongerByFailures;
        _failures++;
        coordinator.After(coordinator.Environment.Random.NextInt64(longest) + 1, Start);
    }

    /// <summary>Refuses the waiting requests that cannot have taken effect.</summary>
    private void Refuse(RequestFailure failure, bool onlyExpired = false)
    {
        var refused = _waiting.FindAll(call => !call.IsRepeated && (!onlyExpired || call.Deadline <= _deadline));
        foreach (var call in refused) call.Answer(failure);
        _waiting.RemoveAll(call => call.IsOver);
    }

    /// <summary>Asks all owners, and waits for them as long as any of the calls does.</summary>
    private void Ask(Ring ring, ReplicaRequest request, List<RegisterCall> calls, Action<RegisterTally> then, Action<RegisterTally> otherwise)
    {
        _askedAt = coordinator.Now;
        _deadline = Math.Max(calls.Max(call => call.Deadline!.Value), _askedAt + (coordinator.Environment.ResendMilliseconds * LongerByFailures));
        coordinator.Ask(ring, request, _deadline, tally =>
        {
            _roundTripMilliseconds = Math.Max(1, coordinator.Now - _askedAt);
            then(tally);
        }, otherwise);
    }
}
