using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads the keys that the indexes returned, each from a quorum of its owners, and adds them to a page in their given order. An index only
/// says that a key may exist: another replica may have deleted it, or it may have expired.
/// </summary>
/// <remarks>
/// Unlike a get, these are not digest reads and cause no read repair, because strong keys are resolved from their encoded records.
/// </remarks>
internal sealed class CandidateReads(
    Coordinator coordinator, Operation operation, Ring ring, Consistency level, IReadOnlyList<ReadOnlyMemory<byte>> keys, PageDraft page)
{
    private readonly string _localDataCenter = ring.DataCenterOf(coordinator.Environment.Self);

    /// <summary>The reads that have started and are not in the page yet, in the order of their keys.</summary>
    private readonly Queue<KeyRead> _window = new();
    private readonly Dictionary<ulong, KeyRead> _byRequest = [];

    /// <param name="Key">The key.</param>
    /// <param name="Requirement">The quorum of the key's partition.</param>
    /// <param name="Tally">Counts the responses. Their records are kept in <see cref="Records"/> instead.</param>
    private sealed record KeyRead(ReadOnlyMemory<byte> Key, QuorumRequirement Requirement, ReadTally Tally)
    {
        public List<ReadOnlyMemory<byte>> Records { get; } = new(2);

        public long SentAt { get; set; }
    }

    /// <summary>The number of keys, from the first, that have been added to the page or found to have no value.</summary>
    public int Resolved { get; private set; }

    /// <summary>The first key that is not resolved; null if all are.</summary>
    public ReadOnlyMemory<byte>? NextKey => Resolved < keys.Count ? keys[Resolved] : default(ReadOnlyMemory<byte>?);

    public bool IsDone => Resolved == keys.Count || page.IsFull;

    /// <summary>Set if <see cref="NextKey"/> cannot be read.</summary>
    public RequestFailure? Failure { get; private set; }

    private DateTimeOffset UtcNow => coordinator.Environment.Time.GetUtcNow();

    public void Begin() => Advance();

    public void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (!_byRequest.Remove(number, out var read) || read.Tally.IsEnough(UtcNow)) return;
        if (reply is ReplicaRecord response)
        {
            read.Tally.Responded(from, record: default, response.PurgeNumber);
            if (!response.Record.IsEmpty) read.Records.Add(response.Record);
            page.ObserveRecord(response.Record.Length);
        }
        else
        {
            read.Tally.Failed(from);
        }

        SendNext(read);
        Advance();
    }

    /// <summary>Reads one more owner of each key whose responses are overdue.</summary>
    public void HedgeIfSlow()
    {
        foreach (var read in _window.Where(read => coordinator.Now - read.SentAt >= coordinator.HedgeAfterMilliseconds))
        {
            read.Tally.Hedge();
            SendNext(read);
        }
    }

    public RequestTimeout TimedOut() => _window.Peek().Requirement.TimedOut(_window.Peek().Tally.Weakest);

    private void Advance()
    {
        while (!IsDone && _window.TryPeek(out var first) && first.Tally.IsEnough(UtcNow))
        {
            var row = ListedRow.Of(coordinator, ring, first.Key, first.Records, first.Tally.PurgeNumber, page.OmitsValues);
            Failure = row as RequestFailure;
            if (Failure is not null || !page.TryAdd(first.Key, row as Found, first.Records.Sum(record => record.Length))) return;
            _window.Dequeue();
            Resolved++;
        }

        while (!IsDone && _window.Count < page.Window && Resolved + _window.Count < keys.Count) Start(keys[Resolved + _window.Count]);
        if (!IsDone && _window.Peek() is { Tally.IsExhausted: true } stuck) Failure = stuck.Requirement.NotEnough(stuck.Tally.Weakest);
    }

    private void Start(ReadOnlyMemory<byte> key)
    {
        var partition = ring.PartitionOf(Token.Of(key.Span));
        Span<ReplicaId> owners = stackalloc ReplicaId[ring.OwnersOf(partition).Length];
        ring.OwnerIdsOf(partition).CopyTo(owners);
        coordinator.Ranking.Order(ring, owners);
        var requirement = ring.RequirementOf(partition, level, ring.Document.ReadQuorum, _localDataCenter);
        var read = new KeyRead(key, requirement, new ReadTally(fallbacks: () => []).Reset(owners, requirement, VersionVector.Empty));
        _window.Enqueue(read);
        SendNext(read);
    }

    private void SendNext(KeyRead read)
    {
        foreach (var owner in read.Tally.Next(UtcNow))
        {
            read.SentAt = coordinator.Now;
            var purgeNumber = coordinator.Environment.PurgeOf(Token.Of(read.Key.Span)).Number;
            _byRequest.Add(coordinator.Send(operation, owner, new ReplicaRead(read.Key) { PurgeNumber = purgeNumber }), read);
        }
    }
}
