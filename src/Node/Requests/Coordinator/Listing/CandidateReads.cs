using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads the keys that the indexes returned, each from a quorum of its owners, and adds them to a page in their given order. An index only
/// says that a key may exist: another replica may have changed or deleted it, or it may have expired.
/// </summary>
/// <remarks>
/// Unlike a get, these are not digest reads and cause no read repair, because strong keys are resolved from their encoded records.
/// </remarks>
internal sealed class CandidateReads(
    Coordinator coordinator, Operation operation, Ring ring, Consistency level, IReadOnlyList<Candidate> candidates, PageDraft page)
{
    /// <summary>How long a step waits for a node that it can do without.</summary>
    public const long GraceMilliseconds = 100;

    private readonly string _localDataCenter = ring.DataCenterOf(coordinator.Environment.Self);

    /// <summary>The reads that have started and are not in the page yet, in the order of their candidates.</summary>
    private readonly Queue<KeyRead> _window = new();
    private readonly Dictionary<ulong, KeyRead> _byRequest = [];
    private bool _isAbandoned;

    private enum ReadStep
    {
        Replicas,
        Consensus,
        Done,
    }

    /// <param name="Candidate">The candidate.</param>
    /// <param name="Requirement">The quorum of the key's partition.</param>
    /// <param name="Tally">Counts the responses. Their records are kept in <see cref="Records"/> instead.</param>
    private sealed record KeyRead(Candidate Candidate, QuorumRequirement Requirement, ReadTally Tally)
    {
        public ReadOnlyMemory<byte> Key => Candidate.Key;

        public List<ReadOnlyMemory<byte>> Records { get; } = new(2);

        public ReadStep Step { get; set; }

        public long SentAt { get; set; }

        /// <summary>An owner that has listed the candidate and has not responded yet; the default for none.</summary>
        public ReplicaId Lister { get; set; }

        /// <summary>The number of <see cref="Candidate.Sources"/> that have been asked and have not responded yet.</summary>
        public int AwaitedSources { get; set; }

        /// <summary>The result of a read through consensus, or a failure; null if <see cref="Records"/> decide.</summary>
        public ClientReply? Outcome { get; set; }
    }

    /// <summary>Null to add every key that has a value.</summary>
    public CandidateFilter? Filter { get; init; }

    /// <summary>The number of candidates, from the first, that have been added to the page or found not to belong in it.</summary>
    public int Resolved { get; private set; }

    /// <summary>The first candidate that is not resolved; null if all are.</summary>
    public Candidate? Next => Resolved < candidates.Count ? candidates[Resolved] : null;

    public bool IsDone => Resolved == candidates.Count || page.IsFull;

    /// <summary>Set if <see cref="Next"/> cannot be read.</summary>
    public RequestFailure? Failure { get; private set; }

    private DateTimeOffset UtcNow => coordinator.Environment.Time.GetUtcNow();

    public void Begin() => Advance();

    /// <summary>Ignores the reads through consensus that are still running.</summary>
    public void Abandon() => _isAbandoned = true;

    public void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (!_byRequest.Remove(number, out var read) || read.Step != ReadStep.Replicas) return;
        if (read.Lister == from) read.Lister = default;
        var isSource = read.Candidate.Sources.Contains(from);
        if (isSource) read.AwaitedSources--;
        if (reply is ReplicaRecord response)
        {
            read.Tally.Responded(from, record: default, response.PurgeNumber);
            if (!response.Record.IsEmpty) read.Records.Add(response.Record);
            page.ObserveRecord(response.Record.Length);
        }
        else
        {
            read.Tally.Failed(from);
            if (isSource) OnSourceFailed(read);
        }

        SendNext(read);
        EndIfEnough(read);
        Advance();
    }

    /// <summary>Reads one more owner of each key whose responses are overdue, and stops waiting for those that are not needed.</summary>
    public void OnTick()
    {
        foreach (var read in _window.Where(read => read.Step == ReadStep.Replicas))
        {
            EndIfEnough(read);
            if (read.Step != ReadStep.Replicas || coordinator.Now - read.SentAt < coordinator.HedgeAfterMilliseconds) continue;
            read.Tally.Hedge();
            SendNext(read);
        }

        Advance();
    }

    public RequestTimeout TimedOut() => _window.Peek() is { Step: ReadStep.Replicas } read
        ? read.Requirement.TimedOut(read.Tally.Weakest)
        : new RequestTimeout(0, 0) { Cause = "A matching key is waiting for a transaction or a consensus round." };

    private void Advance()
    {
        while (!IsDone && _window.TryPeek(out var first) && first.Step == ReadStep.Done)
        {
            var row = RowOf(first);
            Failure = row as RequestFailure;
            if (Failure is not null || !page.TryAdd(first.Key, row as Found, first.Records.Sum(record => record.Length))) return;
            _window.Dequeue();
            Resolved++;
        }

        while (!IsDone && _window.Count < page.Window && Resolved + _window.Count < candidates.Count)
            Start(candidates[Resolved + _window.Count]);
        if (!IsDone && Filter?.OnIncomplete is null && _window.Peek() is { Step: ReadStep.Replicas } stuck && IsHopeless(stuck))
            Failure = stuck.Requirement.NotEnough(stuck.Tally.Weakest);
    }

    private bool IsHopeless(KeyRead read) => read.Tally.IsExhausted && !read.Tally.IsEnough(UtcNow);

    private void OnSourceFailed(KeyRead read)
    {
        if (Filter?.OnIncomplete is { } onIncomplete)
        {
            onIncomplete();
            return;
        }

        read.Step = ReadStep.Done;
        read.Outcome = HintCoverage.Failure;
    }

    private void EndIfEnough(KeyRead read)
    {
        if (read.Step != ReadStep.Replicas) return;
        if (read.AwaitedSources == 0 && read.Tally.IsEnough(UtcNow))
        {
            if (read.Lister != default && coordinator.Now - read.SentAt < GraceMilliseconds) return;
            if (NeedsConsensus(read)) ReadCommitted(read);
            else read.Step = ReadStep.Done;
        }
        else if (Filter?.OnIncomplete is { } onIncomplete && (read.Tally.IsExhausted || IsSilent(read)))
        {
            onIncomplete();
            read.Step = ReadStep.Done;
        }
    }

    /// <summary>A hedge renews the time, so this is true only once every owner has been asked.</summary>
    private bool IsSilent(KeyRead read) => coordinator.Now - read.SentAt >= 5 * GraceMilliseconds;

    private bool NeedsConsensus(KeyRead read) =>
        Filter is not null && ring.Conflicts.IsStrong(read.Key.Span) && !ListedRow.IsDecided(read.Records, read.Tally.Counted.Count());

    private void ReadCommitted(KeyRead read)
    {
        read.Step = ReadStep.Consensus;
        var timeout = TimeSpan.FromMilliseconds(Math.Max(1, (operation.Deadline - coordinator.Now) / 2));
        coordinator.Environment.ReadThroughRouter(new Get(read.Key) { Timeout = timeout, IsFromNode = true, ReturnsHead = true }, reply =>
        {
            if (_isAbandoned || !operation.IsInFlight) return;
            read.Step = ReadStep.Done;
            if (reply is RequestFailure && Filter!.OnIncomplete is { } onIncomplete) onIncomplete();
            else read.Outcome = reply;
            Advance();
            Filter!.OnProgress();
        });
    }

    private ClientReply? RowOf(KeyRead read)
    {
        var omitsValues = page.OmitsValues && Filter is null;
        var row = read.Outcome ?? ListedRow.Of(coordinator, ring, read.Key, read.Records, read.Tally.PurgeNumber, omitsValues);
        if (Filter is null || row is not Found found) return row;
        return ListedIntents.IsPlaceholder(found) ? null : Filter.Select(read.Candidate, found);
    }

    private void Start(Candidate candidate)
    {
        var partition = ring.PartitionOf(Token.Of(candidate.Key.Span));
        Span<ReplicaId> owners = stackalloc ReplicaId[ring.OwnersOf(partition).Length];
        ring.OwnerIdsOf(partition).CopyTo(owners);
        coordinator.Ranking.Order(ring, owners);
        var lister = MoveFirst(owners, candidate.ListedBy);
        var requirement = ring.RequirementOf(partition, level, ring.Document.ReadQuorum, _localDataCenter);
        var tally = new ReadTally(fallbacks: () => []).Reset(owners, requirement, VersionVector.Empty);
        var read = new KeyRead(candidate, requirement, tally) { Lister = lister };

        // The tally asks only a quorum, plus one owner for each hedge.
        for (var hedge = 0; hedge < owners.Length && !candidate.Sources.IsEmpty; hedge++) tally.Hedge();
        _window.Enqueue(read);
        SendNext(read);
    }

    /// <summary>Moves the first of the owners that is in a list to the front. Returns it, or the default if there is none.</summary>
    private static ReplicaId MoveFirst(Span<ReplicaId> owners, List<ReplicaId>? listed)
    {
        var position = listed is null ? -1 : owners.IndexOfAny(CollectionsMarshal.AsSpan(listed));
        if (position < 0) return default;
        var first = owners[position];
        owners[..position].CopyTo(owners[1..]);
        owners[0] = first;
        return first;
    }

    private void SendNext(KeyRead read)
    {
        foreach (var owner in read.Tally.Next(UtcNow))
        {
            read.SentAt = coordinator.Now;
            if (read.Candidate.Sources.Contains(owner)) read.AwaitedSources++;
            var purgeNumber = coordinator.Environment.PurgeOf(Token.Of(read.Key.Span)).Number;
            _byRequest.Add(coordinator.Send(operation, owner, new ReplicaRead(read.Key) { PurgeNumber = purgeNumber }), read);
        }
    }
}
