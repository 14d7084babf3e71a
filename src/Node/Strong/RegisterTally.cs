using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The owners' answers to one question about a strong key.</summary>
/// <param name="majority">A majority of the owners; while the partition moves, one of the old owners and one of the new ones.</param>
internal sealed class RegisterTally(QuorumRequirement majority)
{
    private readonly List<OwnerAnswer> _answers = new(4);

    private enum Vote
    {
        /// <summary>The owner has not answered yet.</summary>
        Open,

        /// <summary>The owner consents.</summary>
        Yes,

        /// <summary>The owner refuses because of another ballot or ring. It may consent next time.</summary>
        Beaten,

        /// <summary>The owner cannot be reached, or cannot answer now.</summary>
        Absent,
    }

    private readonly record struct OwnerAnswer(ReplicaId Owner, Vote Vote, RegisterRecord? Record);

    /// <summary>The highest round that an owner has named.</summary>
    public ulong HighestRound { get; private set; }

    /// <summary>The owners that could not be reached, or could not vote.</summary>
    public IEnumerable<ReplicaId> Unavailable => _answers.Where(answer => answer.Vote == Vote.Absent).Select(answer => answer.Owner);

    /// <summary>True once a majority consents.</summary>
    public bool IsEnough => IsMajority(answer => answer.Vote == Vote.Yes);

    /// <summary>True once no majority can consent any more.</summary>
    public bool IsImpossible => !IsMajority(answer => answer.Vote is Vote.Yes or Vote.Open);

    /// <summary>True if an owner has refused because it knows a higher ballot or a newer ring.</summary>
    public bool IsPreempted => _answers.Exists(answer => answer.Vote == Vote.Beaten);

    /// <summary>What to answer if the question has failed because too few owners can be reached; null if it failed for another reason.</summary>
    public NotEnoughReplicas? NotEnough
    {
        get
        {
            var weakest = majority.Weakest(group => group.Count(owner => AnswerOf(owner).Vote != Vote.Absent));
            return weakest.Shortfall > 0 ? majority.NotEnough(weakest) : null;
        }
    }

    /// <summary>
    /// The register with the highest accepted ballot. If no owner has accepted one, it has what the key had before it became strong, and what purges
    /// have left behind. REQUIRES: the question was for records, and an owner has consented.
    /// </summary>
    public Register Newest => RegisterInheritance.NewestOf([.. Records]).Register;

    /// <summary>
    /// True if a majority has accepted <see cref="Newest"/> under the same ballot, so that it was agreed on. Open promises do not matter: had a
    /// majority accepted anything newer before the question was asked, one of this majority would have shown it.
    /// </summary>
    public bool IsAgreed
    {
        get
        {
            var (newest, ballot) = RegisterInheritance.NewestOf([.. Records]);
            // An inherited value has no stable revision until a majority has accepted it.
            if (ballot == default && !newest.IsDeleted) return false;
            return IsMajority(answer => answer.Record is { } record && record.Accepted == ballot
                && (ballot != default || Equals(record.Register.Before, Before)));
        }
    }

    /// <summary>
    /// True if, besides, no process can still have a register accepted that it prepared before the question: a majority has promised nothing since.
    /// </summary>
    public bool IsSettled =>
        IsAgreed && Records.All(record => record.Promised <= record.Accepted || record.Promised == RegisterRecord.Next(record.Accepted));

    /// <summary>What the owners held before the key became strong, merged; null for nothing.</summary>
    private Record? Before => Records.Select(record => record.Register.Before).OfType<Record>().Aggregate(default(Record), (all, next) => all is null ? next : Record.Merge(all, next));

    private IEnumerable<RegisterRecord> Records => _answers.Where(answer => answer.Record is not null).Select(answer => answer.Record!);

    /// <summary>Counts an owner's answer. Only its first one counts.</summary>
    public void Add(ReplicaId owner, ReplicaReply reply)
    {
        (Vote Vote, RegisterRecord? Record) answer = reply switch
        {
            ReplicaRecord { Hash: 0 } => (Vote.Yes, RegisterRecord.Of(null, default)),
            ReplicaRecord read => Told(read.Record),
            RegisterVote { IsGranted: true, Record.IsEmpty: true } => (Vote.Yes, null),
            RegisterVote { IsGranted: true } vote => Told(vote.Record),
            RegisterVote or ReplicaRefusal { Reason: RefusalReason.StaleRing } => (Vote.Beaten, null),
            _ => (Vote.Absent, null),
        };
        if (AnswerOf(owner).Vote == Vote.Open) _answers.Add(new OwnerAnswer(owner, answer.Vote, answer.Record));
        var promised = answer.Record?.Promised ?? (reply as RegisterVote)?.Promised ?? default;
        HighestRound = Math.Max(HighestRound, promised.Round);
    }

    /// <summary>Returns the owners that have not voted, so that they can be asked again. Those that were unavailable get another chance.</summary>
    public List<ReplicaId> Reopen()
    {
        _answers.RemoveAll(answer => answer.Vote == Vote.Absent);
        return [.. majority.Groups.SelectMany(group => group.Owners).Where(owner => AnswerOf(owner).Vote == Vote.Open).Distinct()];
    }

    /// <summary>The deadline has passed: the owners that have not voted are absent.</summary>
    public void Close()
    {
        foreach (var owner in Reopen()) _answers.Add(new OwnerAnswer(owner, Vote.Absent, null));
    }

    private static (Vote Vote, RegisterRecord? Record) Told(ReadOnlyMemory<byte> record)
    {
        try
        {
            return (Vote.Yes, RegisterCodec.Decode(record));
        }
        catch (InvalidDataException)
        {
            return (Vote.Absent, null);
        }
    }

    /// <summary>An owner's answer; the default if there is none yet.</summary>
    private OwnerAnswer AnswerOf(ReplicaId owner)
    {
        foreach (var answer in _answers)
        {
            if (answer.Owner == owner) return answer;
        }

        return default;
    }

    private bool IsMajority(Func<OwnerAnswer, bool> counts)
    {
        foreach (var group in majority.Groups)
        {
            var count = 0;
            foreach (var owner in group.Owners)
            {
                if (counts(AnswerOf(owner))) count++;
            }

            if (count < group.Required) return false;
        }

        return true;
    }
}
