using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Fills one page of a listing from the nodes' key indexes. Each round finds candidate keys (<see cref="IndexRead"/>) and then reads them
/// (<see cref="CandidateReads"/>), both at the requested consistency level.
/// </summary>
/// <remarks>
/// Every key before <see cref="Cursor"/> has been resolved. The operation can therefore stop at any moment with a correct, shorter page. It
/// does so when a step fails or its time runs out, and reports a failure only if it has made no progress. After a ring change, it repeats
/// the round from the cursor.
/// </remarks>
internal abstract class IndexedOperation : Operation
{
    private const int RoundLimit = 8;

    /// <summary>A page that has rows ends after this time, because the client sees nothing until then.</summary>
    private const long FillMilliseconds = 1_000;

    private readonly long _beganAt;
    private bool _hasProgress;

    /// <summary>The current step. At most one of the two is set.</summary>
    private IndexRead? _index;
    private CandidateReads? _reads;

    /// <summary>The cursor after the last candidate of the current round.</summary>
    private ReadOnlyMemory<byte> _roundEnd;

    /// <summary>Set while <see cref="_reads"/> only prepares the round of these responses.</summary>
    private IndexRead? _prepared;

    protected IndexedOperation(
        Coordinator coordinator, ulong ticket, Ring ring, long deadline, Consistency level, PageDraft page, ReadOnlyMemory<byte> cursor)
        : base(coordinator, ticket, ring, deadline) => (Level, Page, Cursor, _beganAt) = (level, page, cursor, coordinator.Now);

    protected Consistency Level { get; }

    protected PageDraft Page { get; }

    /// <summary>Where the listing continues. Once it has advanced, an empty cursor means that the listing is complete.</summary>
    protected ReadOnlyMemory<byte> Cursor { get; private set; }

    /// <summary>The number of rounds that have ended.</summary>
    protected int Rounds { get; private set; }

    /// <summary>The keys that the next round reads from the indexes.</summary>
    protected abstract KeyBounds Range { get; }

    /// <summary>The prefix that all listed keys have.</summary>
    protected abstract ReadOnlyMemory<byte> Prefix { get; }

    /// <summary>How many keys of <see cref="Range"/> the next round should cover.</summary>
    /// <remarks>Another round is needed mostly because candidates had no value, so each asks for four times as many.</remarks>
    protected virtual int WantedKeys => Math.Min(Page.RemainingRows << (2 * Rounds), PageDraft.CandidateLimit);

    protected sealed override TokenRange Tokens => new(default, new Token(ulong.MaxValue));

    /// <summary>The fraction of the timeout that has passed.</summary>
    protected double Elapsed => (double)(Coordinator.Now - _beganAt) / (Deadline - _beganAt);

    /// <inheritdoc cref="ListKeys.ReturnsHeads"/>
    protected virtual bool ReturnsHeads => false;

    protected bool ChecksHints => HintCoverage.IsNeededFor(Ring, Prefix);

    protected bool IsReadingIndex => _index is not null;

    private bool HasProgress => _hasProgress || (_prepared is null && _reads is { Resolved: > 0 });

    private bool IsTimeUp => Elapsed >= 0.5 || (!Page.IsEmpty && Coordinator.Now - _beganAt >= FillMilliseconds);

    public sealed override void Begin()
    {
        if (Range.IsEmpty)
        {
            RespondAndEnd(Response(Page.ToRows(), default));
            return;
        }

        _index = NewIndexRead(Coordinator.IndexQuorumsOf(Ring, Level));
        _index.Begin(Range, WantedKeys);
        Advance();
    }

    public sealed override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        _index?.OnResponse(from, reply);
        _reads?.OnResponse(number, from, reply);
        Advance();
    }

    public override void OnTick()
    {
        if (HasProgress && IsTimeUp)
        {
            Stop(failure: null);
            return;
        }

        _reads?.OnTick();
        Advance();
    }

    public sealed override ClientReply TimedOut() => _index?.TimedOut() ?? _reads!.TimedOut();

    protected sealed override void OnRingChanged()
    {
        EndRound();
        Begin();
    }

    protected virtual IndexRead NewIndexRead(IndexQuorums quorums) => new(Coordinator, this, quorums) { ChecksHints = ChecksHints };

    /// <summary>True once the round can continue with the responses so far.</summary>
    protected virtual bool Suffices(IndexRead index) => index.IsDone;

    protected virtual RequestFailure? FailureOf(IndexRead index) => index.Failure;

    /// <summary>Reads that must end before <see cref="RoundOf"/> is called; null for none.</summary>
    protected virtual CandidateReads? Prepare(IndexRead index) => null;

    /// <summary>The candidates from <see cref="Cursor"/> on; null if the index cannot serve the listing.</summary>
    protected abstract CandidateRound? RoundOf(IndexRead index);

    protected virtual CandidateReads ReadsOf(IReadOnlyList<Candidate> candidates) => new(Coordinator, this, Ring, Level, candidates, Page);

    protected abstract ClientReply Response(ImmutableArray<ScanRow> rows, ReadOnlyMemory<byte> cursor);

    /// <summary>Ends an operation that has made no progress. The failure is null if the subclass itself gave up.</summary>
    protected virtual void GiveUp(RequestFailure? failure)
    {
        Invariant.Assert(failure is not null);
        RespondAndEnd(failure);
    }

    /// <summary>Responds with the rows so far, or gives up if there has been no progress.</summary>
    protected void Stop(RequestFailure? failure)
    {
        EndRound();
        if (!_hasProgress) GiveUp(failure);
        else ListedIntents.Respond(Coordinator, this, Page.ToRows(), Page.OmitsValues, rows => Response(rows, Cursor), ReturnsHeads);
    }

    /// <summary>Takes the steps that the responses so far allow.</summary>
    protected void Advance()
    {
        if (_index is { } index && FailureOf(index) is null && Suffices(index))
        {
            Coordinator.CancelRequests(this);
            (_index, _prepared, _reads) = (null, index, Prepare(index));
            _reads?.Begin();
        }

        if (_prepared is { } prepared && _reads is null or { IsDone: true })
        {
            Coordinator.CancelRequests(this);
            if (RoundOf(prepared) is not { } round)
            {
                Stop(failure: null);
                return;
            }

            (_prepared, _roundEnd, _reads) = (null, round.End, ReadsOf(round.Candidates));
            _reads.Begin();
        }

        if ((_index is null ? _reads?.Failure : FailureOf(_index)) is { } failure)
        {
            Stop(failure);
        }
        else if (_reads is { IsDone: true })
        {
            EndRound();
            Invariant.Assert(_hasProgress);
            if (Cursor.IsEmpty || Page.IsFull || ++Rounds == RoundLimit || IsTimeUp) Stop(failure: null);
            else Begin();
        }
    }

    /// <summary>Abandons the requests in flight, and moves the cursor past the resolved candidates.</summary>
    private void EndRound()
    {
        Coordinator.CancelRequests(this);
        if (_prepared is null && _reads is { Resolved: > 0 } or { Next: null })
            (Cursor, _hasProgress) = (_reads.Next?.Position ?? _roundEnd, true);
        _reads?.Abandon();
        (_index, _prepared, _reads) = (null, null, null);
    }
}
