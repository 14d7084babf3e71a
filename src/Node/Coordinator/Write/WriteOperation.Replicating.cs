using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>The write from its dot to its end: the client's answer, the work after it, ring changes and purges meanwhile.</content>
internal sealed partial class WriteOperation
{
    /// <summary>Takes the next step that the acknowledgements allow: answer the client, write again behind what was not seen, or end.</summary>
    private void Proceed()
    {
        if (!IsInFlight) return;
        if (IsAnswered)
        {
            if (_replication.IsDone || (_hintAttempts > 0 && _replication.IsSettled)) Coordinator.End(this);
            return;
        }

        if (!_replication.IsEnough)
        {
            if (_replication.IsImpossible) AnswerAndGoOn(TimedOut());
            return;
        }

        if (_replication.MayMeetUnseen(LateMilliseconds)) return;
        // The record has a dot of a new member that this node's ring does not know yet: wait for that ring.
        if (!Coordinator.Ring!.Seal.Knows(_minted!.Record.Vector)) return;
        if (_unseen is null || _reordersLeft == 0) AnswerAndGoOn(Done());
        else if (Coordinator.Now < Deadline) SupersedeUnseen();
        // The write stands beside versions that it must replace, and no time is left to write it again.
        else AnswerAndGoOn(TimedOut());
    }

    /// <summary>Keeps a record that another replica holds and that may have versions this write has not seen.</summary>
    private void NoteUnseen(ReadOnlyMemory<byte> record, ulong purgeNumber, bool isOwn = false)
    {
        try
        {
            var held = RecordCodec.Decode(record);
            if (isOwn && RecordMerge.UnseenBy(_minted!.Record, held) is null) return;
            _unseen = _unseen is null ? held : Record.Merge(_unseen, held);
            _unseenPurgeNumber = Math.Min(_unseenPurgeNumber, purgeNumber);
        }
        catch (InvalidDataException)
        {
            // Ignore a record that cannot be decoded: the write stands beside it.
        }
    }

    /// <summary>
    /// Gives the write another dot that supersedes what it had not seen. Once is enough if the owners themselves have answered: they reported everything
    /// acknowledged before this write began, and later writes are concurrent with it. If stand-ins answered, owners may report more next time.
    /// </summary>
    private void SupersedeUnseen()
    {
        _reordersLeft = _replication.IsMetByOwners ? 0 : _reordersLeft - 1;
        foreach (var sibling in _minted!.Record.Siblings)
        {
            if (sibling.WriteId.IsSameWriteAs(_request.WriteId!.Value)) _firstDot = sibling.Dot;
        }

        Coordinator.Environment.Meters.WritesAgain.Add(1);
        (_readBeforePurgeNumber, _readBefore) = (
            Math.Min(SeenPurgeNumber, _unseenPurgeNumber),
            Seen is { } seen ? Record.Merge(seen, _unseen!) : _unseen);
        (_unseen, _unseenPurgeNumber) = (null, ulong.MaxValue);
        if (_request.Context.IsEmpty) _past = _readBefore!.Vector;
        _behindPurge.Clear();
        (_purgeReadNumber, _isDurableHere) = (null, false);
        UseOwners();
        Mint();
    }

    /// <summary>
    /// The versions that this write was about to supersede were discarded, because a purge has begun since they were read. The owners must report
    /// them once more.
    /// </summary>
    private void MeetUnseenAgain()
    {
        _reordersLeft = Math.Max(_reordersLeft, 1);
        UseOwners();
    }

    /// <summary>
    /// Ends the write with a failure. If it has a dot and was about to get another, nobody knows what it has replaced, so the client is told a
    /// timeout. The record with the first dot is sent again, because answers to earlier requests are ignored from now on, and hints are stored
    /// for all owners that have not acknowledged.
    /// </summary>
    private void Fail(ClientReply failure)
    {
        if (_minted is null)
        {
            Finish(failure);
            return;
        }

        Coordinator.Disregard(this);
        _phase = Phase.Replicating;
        UseOwners();
        _replication.Begin(_minted, isAgain: true);
        Coordinator.Reply(this, TimedOut());
        KeepHints();
    }

    /// <summary>Answers the client, then waits for the owners that have not acknowledged.</summary>
    private void AnswerAndGoOn(ClientReply reply)
    {
        Coordinator.Reply(this, reply);
        Deadline = Math.Max(Deadline, _sentAt + Coordinator.Environment.HintAfterMilliseconds);
        if (_replication.IsDone) Coordinator.End(this);
        else if (Coordinator.IsFullBehind || Coordinator.Now >= Deadline) KeepHints();
    }

    private void KeepHints()
    {
        _hintAttempts++;
        Deadline = Coordinator.Now + Coordinator.Environment.HintAfterMilliseconds;
        _replication.KeepHints();
        if (_replication.IsSettled) Coordinator.End(this);
    }

    /// <inheritdoc/>
    protected override void OnRing()
    {
        if (Ring.Conflicts.IsStrong(_request.Key.Span))
        {
            LeaveToRegisters();
            return;
        }

        UseOwners();
        switch (_phase)
        {
            case Phase.Reading:
                Coordinator.Disregard(this);
                (_readBeforePurgeNumber, _readBefore) = (SeenPurgeNumber, Seen);
                Read();
                break;
            case Phase.Minting when _isMintStale:
                MintAgain();
                break;
            case Phase.Replicating:
                Coordinator.Disregard(this);
                _behindPurge.Clear();
                _purgeReadNumber = null;
                _replication.Begin(_minted!, isAgain: true);
                Proceed();
                break;
        }
    }

    /// <summary>
    /// The key has become strong, so its owners take no ordinary writes any more. If this one may be at some of them, nobody knows whether it takes effect.
    /// </summary>
    private void LeaveToRegisters()
    {
        var isNowhere = _minted is null && (_phase != Phase.Minting || _isMintStale);
        if (IsAnswered) Coordinator.End(this);
        else Finish(isNowhere ? new StaleRing(RingEpoch) : TimedOut());
    }

    private void UseOwners()
    {
        var partition = Ring.PartitionOf(_token);
        _owners = Ring.OwnerIdsOf(partition);
        // While a key becomes strong, a majority of its owners themselves must have each write, whatever the client asks for.
        var isBecomingStrong = Ring.Conflicts.IsBecomingStrong(_request.Key.Span);
        var level = isBecomingStrong && _request.W != Consistency.All && _request.W != Consistency.EachQuorum ? Consistency.Quorum : _request.W;
        _requirement = Ring.RequirementOf(partition, level, Ring.Document.WriteQuorum, Ring.DataCenterOf(Self), isWrite: true);
        _replication = new Replication(Coordinator, this, Ring, partition, _request.Key, _requirement, _request.IsStrict || isBecomingStrong)
        {
            AsksForUnseen = ReplacesAll && _reordersLeft > 0,
        };
    }

    /// <summary>
    /// Handles answers that concern nodes which refused the write because a purge has begun since. They are sent the record that this node holds
    /// by now, and the write goes on waiting for them. True if nothing else is to be done with the answer.
    /// </summary>
    private bool TryHandlePurge(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (number == _purgeReadNumber)
        {
            SendToPurged(reply);
            return true;
        }

        switch (reply)
        {
            case ReplicaRefusal { Reason: RefusalReason.StalePurge } refusal:
                Coordinator.Environment.AdoptPurge(_token, refusal.PurgeNumber);
                _behindPurge.Add(from);
                ReadForPurged();
                return true;
            case ReplicaStored when from == Self:
                _isDurableHere = true;
                ReadForPurged();
                return false;
            default:
                return false;
        }
    }

    /// <summary>Reads the record that this node holds, once the write is durable here, for the nodes that refused it because of a purge.</summary>
    private void ReadForPurged()
    {
        if (_purgeReadNumber is not null || !_isDurableHere || _behindPurge.Count == 0) return;
        _purgeReadNumber = Coordinator.Ask(this, Self, new ReplicaRead(_request.Key));
    }

    private void SendToPurged(ReplicaReply reply)
    {
        _purgeReadNumber = null;
        List<ReplicaId> behind = [.. _behindPurge];
        _behindPurge.Clear();
        // Versions that came here after the dot was given are unseen by this write too. The other nodes cannot tell, because they receive them
        // merged with it.
        if (ReplacesAll && reply is ReplicaRecord { Hash: not 0 } here) NoteUnseen(here.Record, here.PurgeNumber, isOwn: true);
        foreach (var node in behind)
        {
            if (reply is ReplicaRecord { Hash: not 0 } held)
                _replication.SendAgain(node, new ReplicaStore(_request.Key, held.Record) { PurgeNumber = held.PurgeNumber });
            // The record cannot be read: treat the node as one that refused the write for good. If the record is purged already, the deadline ends the wait.
            else if (reply is ReplicaRefusal refusal) _replication.Answer(0, node, refusal);
        }

        Proceed();
    }
}
