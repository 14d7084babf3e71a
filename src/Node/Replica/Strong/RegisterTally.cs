using System.Diagnostics;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Counts the replicas' responses to one request for a strong key. Reusable.</summary>
/// <remarks>
/// A response that has only ballots is <em>unmatched</em>, and does not count, until another replica has returned the record with that
/// accepted ballot. A ballot identifies its register.
/// </remarks>
internal sealed class RegisterTally
{
    private static readonly RegisterRecord _missing = RegisterRecord.Of(null, default);

    private readonly List<ReplicaVote> _votes = new(4);

    /// <summary>The records in <see cref="_votes"/>.</summary>
    private readonly List<RegisterRecord> _records = new(4);

    /// <summary>In order of arrival. Their owners have not voted.</summary>
    private readonly List<(ReplicaId Owner, RegisterVote Ballots)> _unmatched = [];

    /// <summary>The last record that was decoded. Replicas usually return identical bytes.</summary>
    private (ReadOnlyMemory<byte> Bytes, RegisterRecord? Record) _decoded;
    private QuorumRequirement? _majority;
    private bool _isClosed;
    private bool _hasReadOnlyOwner;
    private int _newKeyVotes;

    private enum Vote
    {
        /// <summary>The replica has not responded yet.</summary>
        Open,

        /// <summary>The replica granted the request.</summary>
        Yes,

        /// <summary>The replica knows a higher ballot or a newer ring. It may grant a later request.</summary>
        Preempted,

        /// <summary>The replica is unreachable or cannot vote now.</summary>
        Absent,
    }

    private readonly record struct ReplicaVote(ReplicaId Owner, Vote Vote, RegisterRecord? Record);

    /// <summary>If a majority lacks only records, the first replica that has reported the highest unmatched ballot; else null.</summary>
    public ReplicaId? MissingRecordOwner =>
        _unmatched.Count > 0 && Majority.Groups.All(group => group.Count(HasGranted) >= group.Required)
            ? _unmatched.MaxBy(response => response.Ballots.Accepted).Owner
            : null;

    /// <summary>The highest round that any replica has reported.</summary>
    public ulong HighestRound { get; private set; }

    /// <summary>True if any replica has not granted the request in its response.</summary>
    public bool HasRefusal => _votes.Exists(static cast => cast.Vote != Vote.Yes);

    /// <summary>The replicas that were unreachable or could not vote.</summary>
    public IEnumerable<ReplicaId> Unavailable => _votes.Where(cast => cast.Vote == Vote.Absent).Select(cast => cast.Owner);

    /// <summary>True once a majority has granted the request.</summary>
    public bool IsEnough => IsMajority(Vote.Yes, Vote.Yes);

    /// <summary>True once a majority is no longer possible.</summary>
    public bool IsImpossible => !IsMajority(Vote.Yes, Vote.Open);

    /// <summary>True if a replica rejected the request because it knows a higher ballot or a newer ring.</summary>
    public bool IsPreempted => _votes.Exists(cast => cast.Vote == Vote.Preempted);

    /// <summary>The error to return if too few replicas are reachable or have responded in time; otherwise null.</summary>
    public RequestFailure? Failure
    {
        get
        {
            var weakest = Majority.Weakest(group => group.Count(owner => VoteOf(owner).Vote != Vote.Absent));
            if (weakest.Shortfall > 0)
            {
                var few = Majority.NotEnough(weakest);
                if (!_hasReadOnlyOwner) return few;
                return few with { Cause = NotEnoughReplicas.ReadOnlyReplica, CauseCode = CauseCode.ReadOnlyReplica };
            }

            return _isClosed && !IsMajority(Vote.Yes, Vote.Preempted)
                ? Majority.TimedOut(Majority.Weakest(group => group.Count(IsGrantedBy)))
                : null;
        }
    }

    /// <summary>
    /// The register with the highest accepted ballot. If no replica has accepted one, it is derived from the key's ordinary records and the
    /// purge floors. Available only after a replica has granted a request that returns records.
    /// </summary>
    public Register Newest
    {
        get
        {
            Debug.Assert(_records.Count > 0, "No replica has returned a record.");
            return RegisterInheritance.NewestOf(CollectionsMarshal.AsSpan(_records)).Register;
        }
    }

    /// <summary>
    /// True if a majority has accepted <see cref="Newest"/> under the same ballot, so it is chosen. Outstanding promises do not matter: if
    /// a majority had accepted anything newer before the request was sent, a member of this majority would have reported it.
    /// </summary>
    public bool IsAgreed
    {
        get
        {
            var (newest, ballot) = RegisterInheritance.NewestOf(CollectionsMarshal.AsSpan(_records));
            // An inherited value has no stable revision until a majority has accepted it.
            if (ballot == default && !newest.IsDeleted) return false;
            var before = ballot == default ? MergedBefore() : null;
            foreach (var group in Majority.Groups)
            {
                var count = 0;
                foreach (var owner in group.Owners)
                {
                    if (VoteOf(owner).Record is not { } record || record.Accepted != ballot) continue;
                    if (ballot != default || Equals(record.Register.Before, before)) count++;
                }

                if (count < group.Required) return false;
            }

            return true;
        }
    }

    /// <summary>
    /// True if the register is chosen and no proposal prepared before this request can still succeed, because the responding majority has
    /// made no further promise. A floor's promise serves only keys that a majority lacks.
    /// </summary>
    public bool IsSettled => IsAgreed
        && _records.TrueForAll(record => !RegisterRecord.HasOpenPrepare(record.Promised, record.Accepted))
        && (RegisterInheritance.NewestOf(Records).Accepted != default || !_records.Exists(record => record.HasFloorPromise));

    /// <summary>The records that the replicas have returned.</summary>
    public ReadOnlySpan<RegisterRecord> Records => CollectionsMarshal.AsSpan(_records);

    /// <summary>The size of the last record that a replica has returned; 0 if there is none.</summary>
    public int RecordBytes => _decoded.Bytes.Length;

    /// <summary>True if every replica that has returned a record has no row for the key.</summary>
    public bool IsNewKey => _newKeyVotes == _records.Count;

    private QuorumRequirement Majority => _majority!;

    /// <summary>Starts counting for a request.</summary>
    /// <param name="majority">A majority of the replicas. During a partition move, both the old and the new set need a majority.</param>
    public void Begin(QuorumRequirement majority)
    {
        Invariant.Assert(_majority is null);
        _majority = majority;
    }

    /// <summary>Discards the responses.</summary>
    public void Clear()
    {
        _votes.Clear();
        _records.Clear();
        _unmatched.Clear();
        (_majority, _decoded, _isClosed, _hasReadOnlyOwner, _newKeyVotes, HighestRound) = (null, default, false, false, 0, 0);
    }

    /// <summary>True if a replica has granted the request.</summary>
    public bool IsGrantedBy(ReplicaId owner) => VoteOf(owner).Vote == Vote.Yes;

    /// <summary>True if a replica has returned only its ballots, and no replica has returned that record.</summary>
    public bool IsUnmatched(ReplicaId owner) => _unmatched.Exists(response => response.Owner == owner);

    /// <summary>The record with the highest accepted ballot, unless a replica has reported that it holds it; otherwise null.</summary>
    public RegisterRecord? NewestMissingAt(ReplicaId owner)
    {
        var ballot = RegisterInheritance.NewestOf(Records).Accepted;
        return ballot == default || VoteOf(owner).Record?.Accepted == ballot ? null : RecordOf(ballot);
    }

    /// <summary>Adds a replica's response. Only its first response counts as a vote.</summary>
    public void Add(ReplicaId owner, ReplicaReply reply)
    {
        _hasReadOnlyOwner |= reply is ReplicaRefusal { Reason: RefusalReason.ReadOnly or RefusalReason.NoSpace };
        if (reply is RegisterVote { IsGranted: true } ballots && ballots.Accepted != default)
        {
            HighestRound = Math.Max(HighestRound, ballots.Promised.Round);
            _unmatched.Add((owner, ballots));
        }
        else
        {
            AddVote(owner, reply);
        }

        MatchBallots();
    }

    /// <summary>Returns the replicas to resend the request to: those that have not voted, including the unavailable ones.</summary>
    public List<ReplicaId> Reopen()
    {
        _votes.RemoveAll(cast => cast.Vote == Vote.Absent);
        return [.. Majority.Groups.SelectMany(group => group.Owners).Where(owner => VoteOf(owner).Vote == Vote.Open).Distinct()];
    }

    /// <summary>Records that the deadline has passed.</summary>
    public void Close() => _isClosed = true;

    private void AddVote(ReplicaId owner, ReplicaReply reply)
    {
        (Vote Vote, RegisterRecord? Record) cast = reply switch
        {
            ReplicaRecord { Hash: 0 } => (Vote.Yes, _missing),
            ReplicaRecord read => GrantedWith(read.Record),
            RegisterVote { IsGranted: true, Record.IsEmpty: true } => (Vote.Yes, null),
            RegisterVote { IsGranted: true } vote => GrantedWith(vote.Record),
            RegisterVote or ReplicaRefusal { Reason: RefusalReason.StaleRing } => (Vote.Preempted, null),
            _ => (Vote.Absent, null),
        };
        if (VoteOf(owner).Vote == Vote.Open)
        {
            _votes.Add(new ReplicaVote(owner, cast.Vote, cast.Record));
            if (cast.Record is not null) _records.Add(cast.Record);
            if (cast.Record is not null && reply is RegisterVote { IsNewKey: true }) _newKeyVotes++;
        }

        var promised = cast.Record?.Promised ?? (reply as RegisterVote)?.Promised ?? default;
        HighestRound = Math.Max(HighestRound, promised.Round);
    }

    /// <summary>Counts the unmatched responses whose record has arrived, and discards those whose owner has voted since.</summary>
    private void MatchBallots()
    {
        for (var i = _unmatched.Count - 1; i >= 0; i--)
        {
            var (owner, ballots) = _unmatched[i];
            if (VoteOf(owner).Vote == Vote.Open)
            {
                if (RecordOf(ballots.Accepted) is not { } same) continue;
                var record = same.Promised == ballots.Promised ? same : same with { Promised = ballots.Promised };
                _votes.Add(new ReplicaVote(owner, Vote.Yes, record));
                _records.Add(record);
            }

            _unmatched.RemoveAt(i);
        }
    }

    private RegisterRecord? RecordOf(Ballot accepted)
    {
        foreach (var record in _records)
        {
            if (record.Accepted == accepted) return record;
        }

        return null;
    }

    private bool HasGranted(ReplicaId owner) => IsGrantedBy(owner) || IsUnmatched(owner);

    private (Vote Vote, RegisterRecord? Record) GrantedWith(ReadOnlyMemory<byte> record)
    {
        try
        {
            if (_decoded.Record is null || !_decoded.Bytes.Span.SequenceEqual(record.Span))
                _decoded = (record, RegisterCodec.Decode(record));
            return (Vote.Yes, _decoded.Record);
        }
        catch (InvalidDataException)
        {
            return (Vote.Absent, null);
        }
    }

    /// <summary>The replicas' merged records from before the key became strong; null if there are none.</summary>
    private Record? MergedBefore()
    {
        Record? all = null;
        foreach (var record in _records)
        {
            if (record.Register.Before is { } next) all = all is null ? next : Record.Merge(all, next);
        }

        return all;
    }

    /// <summary>A replica's vote; the default if it has not responded.</summary>
    private ReplicaVote VoteOf(ReplicaId owner)
    {
        foreach (ref var cast in CollectionsMarshal.AsSpan(_votes))
        {
            if (cast.Owner == owner) return cast;
        }

        return default;
    }

    /// <summary>True if a majority has cast one of two votes.</summary>
    private bool IsMajority(Vote one, Vote other)
    {
        foreach (var group in Majority.Groups)
        {
            var count = 0;
            foreach (var owner in group.Owners)
            {
                var vote = VoteOf(owner).Vote;
                if (vote == one || vote == other) count++;
            }

            if (count < group.Required) return false;
        }

        return true;
    }
}
