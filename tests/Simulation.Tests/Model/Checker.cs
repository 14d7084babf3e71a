using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Checks each step against the <see cref="KeyHistory"/> model, and throws <see cref="SimulationFault"/> on a violation.</summary>
internal sealed class Checker
{
    private readonly Simulation _simulation;
    private readonly bool _looksInside;
    private readonly SortedDictionary<string, KeyHistory> _histories = new(StringComparer.Ordinal);

    /// <summary>Creates the checker for a run.</summary>
    /// <param name="simulation">The run.</param>
    /// <param name="looksInside">False to check only client responses and the final state, which proves that those checks find bugs without
    /// the internal ones.</param>
    public Checker(Simulation simulation, bool looksInside)
    {
        _simulation = simulation;
        _looksInside = looksInside;
    }

    public bool LooksInside => _looksInside;

    /// <summary>Coverage counters, which let a test verify that the simulation reached the cases that it targets.</summary>
    public Dictionary<string, int> Coverage { get; } = [];

    public IEnumerable<KeyHistory> Histories => _histories.Values;

    /// <summary>The quorum that an attempt's read requires, under its coordinator's ring.</summary>
    private static QuorumRequirement ReadLevelOf(Attempt attempt) =>
        LevelOf(attempt, attempt.Request is Get get ? get.R : Consistency.Default, attempt.Ring.Document.ReadQuorum);

    private static QuorumRequirement LevelOf(Attempt attempt, Consistency level, int byDefault, bool isWrite = false) => QuorumRequirement.Of(
        attempt.Ring, attempt.Partition, level, byDefault, attempt.Ring.DataCenterOf(attempt.Node.Id), isWrite);

    private static LevelPromise PromiseOf(Attempt attempt, QuorumRequirement level) =>
        LevelPromise.Of(level, attempt.Ring.OwnerIdsOf(attempt.Partition));

    private static bool IsMet(QuorumRequirement level, Func<ReplicaId, bool> counts) =>
        level.Groups.All(group => group.Owners.Count(counts) >= group.Required);

    /// <summary>Whether enough owners responded to satisfy the consistency level.</summary>
    private bool IsMetByOwners(Attempt attempt) =>
        IsMet(ReadLevelOf(attempt), replica => attempt.Answers.ContainsKey(_simulation.NodeOf(replica)));

    public KeyHistory HistoryOf(string key)
    {
        if (!_histories.TryGetValue(key, out var history)) _histories.Add(key, history = new KeyHistory(key, _simulation.PolicyOf(key)));
        return history;
    }

    public void Cover(string what) => Coverage[what] = Coverage.GetValueOrDefault(what) + 1;

    /// <summary>Called when a coordinator starts an attempt.</summary>
    public void Began(Attempt attempt)
    {
        var history = HistoryOf(attempt.Call.Key);
        attempt.Before = history.AcknowledgedByLevel();
        attempt.Promised = KeyHistory.PromisedTo(PromiseOf(attempt, ReadLevelOf(attempt)), attempt.Before);
        if (attempt is { Request: WriteRequest request, Call.Write: { } write })
            attempt.Older = history.OlderThan(write, PromiseOf(attempt, LevelOf(attempt, request.W, attempt.Ring.Document.WriteQuorum)));
    }

    /// <summary>Called before a replica assigns a dot. The request's version vector must match what the writer has seen.</summary>
    /// <returns>The writes that the writer has seen, excluding those that only the replica holds.</returns>
    public DotSet AsksForDot(Attempt attempt, AssignDotRequest dotRequest)
    {
        var history = HistoryOf(attempt.Call.Key);
        attempt.HasAskedForDot = true;
        ClockModel.Stamps(attempt, dotRequest, history.IsLastWriteWins);
        if (attempt.Call.IsRefused)
            throw new SimulationFault($"{attempt} was written after its client received {Trace.Short(attempt.Call.Reply!)}.");
        if (attempt.Call.HasWrongContext) throw new SimulationFault($"{attempt} was written with an invalid context.");
        var past = attempt.Request switch
        {
            Put { Context.IsEmpty: true, Condition.Kind: WriteConditionKind.None } when history.KeepsConcurrent => DotSet.Empty,
            { Context.IsEmpty: true } => attempt.Read,
            WriteRequest { Condition.Kind: WriteConditionKind.DoesNotExist } create when history.FloorOf(create.Context).IsEmpty => attempt.Read,
            var request => history.KnownTo(request.Context),
        };
        if (!_looksInside) return past;
        history.Verify(dotRequest.Supersedes, past, $"The causal history of {attempt}");

        if (attempt.Request is not WriteRequest { Condition: var condition } || attempt.Answers.Count == 0) return past;
        if (history.Meets(condition, attempt.Read, Now(attempt)) == false && !Knows(history, attempt.Read, attempt.Call.Write!))
            throw new SimulationFault($"{attempt} was written although {condition} is false; known: {history.Print(attempt.Read)}.");
        if (IsMetByOwners(attempt)) Seen(attempt, history);
        return past;
    }

    /// <summary>Called when a replica has applied a record in memory.</summary>
    public void Holds(SimNode node, string key, Record record, DotSet known)
    {
        if (_looksInside) HistoryOf(key).Verify(record, known, $"{node}'s record of {key}");
    }

    /// <summary>Called when a coordinator responds.</summary>
    public void Answers(Attempt attempt, ClientReply reply)
    {
        if (attempt.IsFinished) throw new SimulationFault($"{attempt} received two responses.");
        attempt.IsFinished = true;
        var history = HistoryOf(attempt.Call.Key);
        switch (reply)
        {
            case WriteDone done:
                Acknowledged(attempt, history, done);
                break;
            case Found found:
                ShowsVersions(attempt, history, found);
                break;
            case NotFound none:
                ShowsNothing(attempt, history, none);
                break;
            case PreconditionFailed or VersionMismatch:
                Cover("condition failed");
                if (attempt.Request is WriteRequest { Condition: var condition } && history.Meets(condition, attempt.Read, Now(attempt)) == true)
                    throw new SimulationFault(
                        $"{attempt} returned {Trace.Short(reply)}, although {condition} is true; known: {history.Print(attempt.Read)}.");
                break;
            default:
                Cover(reply.GetType().Name);
                break;
        }

        if (reply is Found or NotFound) ClockModel.Judges(attempt, history);
        if (reply is RequestFailure and not RequestTimeout && attempt.Made is not null)
            throw new SimulationFault($"{attempt} was assigned a dot but returned {Trace.Short(reply)}.");
    }

    /// <summary>Called when a node responds to its client.</summary>
    public void Tells(Call call, ClientReply reply)
    {
        if (call.Reply is not null)
            throw new SimulationFault($"{call} received two responses: {Trace.Short(call.Reply!)}, then {Trace.Short(reply)}.");
        call.Reply = reply;
        if (call.IsRefused && call.Attempts.Any(attempt => attempt.Made is not null))
            throw new SimulationFault($"The client of {call} received {Trace.Short(reply)}, but the write was applied.");
        if (reply is not RequestFailure && call.HasWrongContext)
            throw new SimulationFault($"{call} has an invalid context but returned {Trace.Short(reply)}.");
        if (reply is Found or NotFound && !KnownBy(call.Key, reply).Holds(call.Floor))
            throw new SimulationFault(
                $"{call} read older data than its context: {Trace.Short(reply)} lacks "
                + $"{HistoryOf(call.Key).Print(call.Floor.Except(KnownBy(call.Key, reply)))}.");
        if (reply is RequestFailure and not RequestTimeout) return;
        if (call.IsOfQuietDay && reply is RequestTimeout timeout && !_simulation.IsScripted && !HasRacedUnconditionalWrite(call, timeout))
            throw new SimulationFault($"{call} returned {Trace.Short(reply)} in a run without faults.");
    }

    /// <summary>Conditional writes wait for each other, but a write without a condition waits for nobody.</summary>
    private bool HasRacedUnconditionalWrite(Call call, RequestTimeout timeout)
    {
        var births = HistoryOf(call.Key).Births;
        var own = births.FirstOrDefault(birth => birth.Write == call.Write);
        return timeout.CauseCode == CauseCode.ConcurrentWrite && own is not null
            && births.Any(other => !other.IsConditional && !own.Past.Contains(other.Place) && !other.Past.Contains(own.Place));
    }

    /// <summary>
    /// After all faults have healed and before any read, checks that hinted handoff alone made the owners equal and left no hints.
    /// </summary>
    /// <param name="areWhole">True if no coordinator died while replicating an acknowledged write, so every owner must have every
    /// write.</param>
    /// <param name="hasStrayCopies">True if non-owners may hold copies that no hint refers to.</param>
    public void HandedOver(bool areWhole, bool hasStrayCopies)
    {
        // A previous owner keeps a partition until some time after the move completes.
        var hasMoved = _simulation.Nodes.Any(node => node.Ring.Epoch > 1);
        foreach (var node in _simulation.Nodes.Where(node => !node.IsRetired))
        {
            if (node.Replica.Hints.Targets.Count > 0 || node.Disk.Hints.Count > 0 || node.Disk.HintRanges.Count > 0)
            {
                throw new SimulationFault(
                    $"{node} still holds {node.Replica.Hints.Count} hints for {node.Replica.Hints.Targets.Count} targets; " +
                    $"{node.Disk.Hints.Count} hints and {node.Disk.HintRanges.Count} ranges are on disk.");
            }

            var foreign = node.Disk.Rows.Keys.FirstOrDefault(key => !_simulation.OwnersOf(key).Contains(node));
            if (!hasStrayCopies && !hasMoved && foreign is not null) throw new SimulationFault($"{node} holds a stray copy of {foreign}.");
        }

        if (!areWhole || hasMoved) return;
        foreach (var (key, history) in _histories)
        {
            var owners = _simulation.OwnersOf(key);
            foreach (var owner in owners)
            {
                var (row, first) = (owner.Disk.RowOf(key), owners[0].Disk.RowOf(key));
                var lost = history.Acknowledged.Except(row?.Known ?? DotSet.Empty);
                if (!lost.IsEmpty) throw new SimulationFault($"Hinted handoff did not deliver {history.Print(lost)} of {key} to {owner}.");
                if (row is null != first is null || (row is not null && row.Record.Hash([]) != first!.Record.Hash([])))
                    throw new SimulationFault(
                        $"{key} differs after hinted handoff: {owners[0]} holds {first?.Record}, {owner} holds {row?.Record}.");
            }
        }
    }

    /// <summary>After all faults have healed and every key was read twice at R = all, checks that the owners have converged.</summary>
    public void Converged(IReadOnlyDictionary<string, DotSet> lastReads)
    {
        foreach (var (key, history) in _histories)
        {
            if (history.Births.Count == 0) continue;
            var owners = _simulation.OwnersOf(key);
            var rows = owners.Select(owner => (Owner: owner, Row: owner.Disk.RowOf(key))).ToList();
            foreach (var (owner, row) in rows)
            {
                var known = row?.Known ?? DotSet.Empty;
                if (!known.Holds(history.Acknowledged))
                    throw new SimulationFault(
                        $"{owner} lost acknowledged writes: {history.Print(history.Acknowledged.Except(known))} of {key}.");
                if (row is null != rows[0].Row is null || (row is not null && row.Record.Hash([]) != rows[0].Row!.Record.Hash([])))
                    throw new SimulationFault($"{key} differs: {rows[0].Owner} holds {rows[0].Row?.Record}, {owner} holds {row?.Record}.");
                var shown = row?.Record.Versions.Select(KeyHistory.TextOf).Where(text => text is not null).ToList() ?? [];
                if (shown.Distinct().Count() < shown.Count)
                    throw new SimulationFault($"{owner} shows a write of {key} twice: {row!.Record}.");
                if (!lastReads[key].Equals(known))
                    throw new SimulationFault(
                        $"The last read of {key} saw {history.Print(lastReads[key])}, {owner} knows {history.Print(known)}.");
            }
        }
    }

    /// <summary>The writes that a response's context covers.</summary>
    public DotSet KnownBy(string key, ClientReply reply) => HistoryOf(key).KnownTo(reply switch
    {
        Found found => found.Context,
        NotFound none => none.Context,
        WriteDone done => done.Context,
        _ => ReadOnlyMemory<byte>.Empty,
    });

    private static bool Knows(KeyHistory history, DotSet known, ClientWrite write) =>
        known.Places().Any(place => history.Births[place].Write == write);

    private static Func<SimNode, bool> IsOwner(Attempt attempt) => node => attempt.Ring.OwnerIdsOf(attempt.Partition).Contains(node.Id);

    /// <summary>Where W + R > N, a read of R owners must see every write that was acknowledged before the read began.</summary>
    private void Seen(Attempt attempt, KeyHistory history)
    {
        // A move completes once no R of the old owners can respond under the old ring. An isolated old owner can still serve a read that
        // requires fewer than R.
        var isLeft = _simulation.Ring.Epoch > attempt.Ring.Epoch
            && RingFence.ChangedIn(_simulation.Ring, attempt.Ring.RangeOf(attempt.Partition)) > attempt.Ring.Epoch;
        if (isLeft && ReadLevelOf(attempt).Groups.Any(group => group.Required < attempt.Ring.Quorums.Of(attempt.Ring.Document.ReadQuorum, group.Owners.Length))) return;
        // If the read restarted under a ring with fewer replicas, "all" now means fewer nodes.
        var promised = attempt.Promised.And(KeyHistory.PromisedTo(PromiseOf(attempt, ReadLevelOf(attempt)), attempt.Before));
        if (!promised.IsEmpty) Cover("promised and seen");
        if (!attempt.Read.Holds(promised))
            throw new SimulationFault(
                $"{attempt} missed {history.Print(promised.Except(attempt.Read))}, which was acknowledged before it began.");
    }

    private void Acknowledged(Attempt attempt, KeyHistory history, WriteDone done)
    {
        var request = (WriteRequest)attempt.Request;
        var level = LevelOf(attempt, request.W, attempt.Ring.Document.WriteQuorum, isWrite: true);
        if (attempt.Made is not { } made)
        {
            if (request is not Delete) throw new SimulationFault($"{attempt} is acknowledged without a dot.");
            history.NoteContext(attempt.Ring, done.Context, DotSet.Empty, $"The response to {attempt}");
            // Deleting a missing key is checked like a read that finds nothing.
            Cover("delete of nothing");
            NothingThere(attempt, history);
            return;
        }

        Cover(request is Put ? "put" : "delete");
        // An owner that lost the partition after accepting the write has already transferred it.
        var durable = _simulation.Nodes.Where(node => (node.Disk.RowOf(attempt.Call.Key)?.Known ?? DotSet.Empty).Holds(made)
            || (attempt.Acknowledged.Contains(node) && !_simulation.OwnersOf(attempt.Call.Key).Contains(node))).ToList();
        var isMetByOwners = IsMet(level, replica => durable.Contains(_simulation.NodeOf(replica)));
        if (_looksInside && !isMetByOwners && (request.IsStrict || !IsMetByPlaces(attempt, level, durable)))
            throw new SimulationFault(
                $"{attempt} was acknowledged with W={request.W}, but only {string.Join(' ', durable)} have it on disk.");
        if (!isMetByOwners) Cover("acknowledged by stand-ins");
        if (!Knows(history, made, attempt.Call.Write!))
            throw new SimulationFault($"{attempt} was acknowledged, but its record does not include the write.");
        var isAnsweredByOwners = IsMet(level, replica => attempt.Acknowledged.Contains(_simulation.NodeOf(replica)));
        if (isAnsweredByOwners && !history.KeepsConcurrent && request.Condition.Kind == WriteConditionKind.None
            && (request.Context.IsEmpty || history.IsLastWriteWins))
            Replaces(attempt, history, made);
        // After a sloppy quorum, reads that reach only owners are not yet required to see the write.
        if (isMetByOwners) history.Acknowledge(PromiseOf(attempt, LevelOf(attempt, request.W, attempt.Ring.Document.WriteQuorum)), made);
        else history.AcknowledgeSloppily(made);
        if (!history.NoteWriteContext(attempt.Ring, done.Context, attempt.Call.Write!, made, $"The response to {attempt}"))
        {
            Cover("write left siblings");
            return;
        }

        history.NoteETag(done.ETag, made, $"The response to {attempt}");
        history.NoteVersion(done.Version, made, $"The response to {attempt}");
    }

    /// <summary>
    /// A write without a context, or a last-write-wins write, must replace every write acknowledged before it began, provided that their
    /// quorums intersect. The nodes that acknowledged it must show none of the older writes, unless it was itself superseded by a write
    /// that had not seen them.
    /// </summary>
    private void Replaces(Attempt attempt, KeyHistory history, DotSet made)
    {
        var known = attempt.Acknowledged.Aggregate(made, (all, node) => all.Union(node.Disk.RowOf(attempt.Call.Key)?.Known ?? DotSet.Empty));
        var health = history.MaximalOf(known);
        // If a later write superseded one copy of a retried write, readers see none of the other copies.
        if (history.CertainOf(known).All(birth => birth.Write != attempt.Call.Write)) return;
        // An attempt that finds the mark of another one replaces nothing, because it cannot tell whether that one has been acknowledged.
        if (attempt.IsRepeat && history.Births.Any(birth => birth.Write == attempt.Call.Write && (birth.IsRetry || birth.IsConfirmed)))
        {
            Cover("left to another attempt");
            return;
        }

        if (!attempt.Older.IsEmpty) Cover("older replaced");
        var missed = attempt.Older.Except(known);
        if (!missed.IsEmpty)
            throw new SimulationFault(
                $"{attempt} was acknowledged without replacing {history.Print(missed)}, which was acknowledged earlier.");
        // A retry cannot tell whether a version that is close to its first attempt precedes it.
        if (attempt.Request is WriteRequest { AgeMilliseconds: > 0 }) return;
        if (health.FirstOrDefault(birth => attempt.Older.Contains(birth.Place) && birth.Write != attempt.Call.Write) is { } beside)
            throw new SimulationFault($"{attempt} was acknowledged as a sibling of {beside}, which was acknowledged earlier.");
    }

    /// <summary>
    /// Whether a sloppy quorum is met: each counted owner has the write or a fallback node holds a hinted copy for it, and the write is on
    /// the required number of distinct nodes.
    /// </summary>
    private bool IsMetByPlaces(Attempt attempt, QuorumRequirement level, List<SimNode> durable)
    {
        // Use the coordinator's ring, because a newer ring may have made a fallback node an owner.
        var isOwner = IsOwner(attempt);
        var standIns = durable.Where(node => !isOwner(node)).ToList();
        var isLocalLevel = level.Level.Code >= 0 || level.Level == Consistency.LocalQuorum;
        return IsMet(level, replica => HasCopy(_simulation.NodeOf(replica))) && durable.Count >= level.Groups.Max(group => group.Required);

        bool HasCopy(SimNode owner) => durable.Contains(owner)
            || standIns.Exists(node => node.Disk.IsHinted(owner.Id, attempt.Call.Key) && (isLocalLevel || node.DataCenter == owner.DataCenter));
    }

    private void ShowsVersions(Attempt attempt, KeyHistory history, Found found)
    {
        Cover("found");
        var whose = $"The response to {attempt}";
        var known = attempt.Read;
        if (found.IsSloppy && IsDegraded(attempt)) CheckSloppyQuorum(attempt, "sloppy");
        else CheckQuorum(attempt, history, found, whose);

        var shown = found.Versions.Where(version => !version.IsDeleted)
            .Select(version => Encoding.UTF8.GetString(version.Value.Span)).ToList();
        if (shown.Count > 1) Cover("siblings");
        if (shown.Distinct().Count() < shown.Count) throw new SimulationFault($"{whose} shows a write twice: {string.Join(' ', shown)}.");
        var now = Now(attempt);
        var possible = history.MaximalOf(known);
        foreach (var value in shown)
        {
            if (possible.All(birth => birth.ValueAt(now) != value))
                throw new SimulationFault(
                    $"{whose} shows '{value}', which is superseded, expired or was never written; known: {history.Print(known)}.");
        }

        var decisive = history.DecisiveOf(known).ToList();
        var missing = decisive.Find(birth => !birth.IsDropped && birth.ValueAt(now) is { } value && !shown.Contains(value));
        if (missing is not null) throw new SimulationFault($"{whose} lacks {missing}; known: {history.Print(known)}.");
        if (decisive.Exists(birth => birth.ExpiresAt is not null)) Cover("expiring found");
        var deletes = found.Versions.Count(version => version.IsDeleted);
        if (history.IsLastWriteWins)
        {
            if (found.Versions.Length != 1)
                throw new SimulationFault($"{whose} shows siblings under last-write-wins: {Trace.Short(found)}.");
            if (history.MaximalOf(known).Count > 1) Cover("last write won");
        }
        else if (deletes < DeletesIn(decisive, now) || deletes > DeletesIn(possible, now, withDropped: true))
        {
            throw new SimulationFault($"{whose} shows {deletes} deletes; known: {history.Print(known)}.");
        }

        history.NoteContext(attempt.Ring, found.Context, known, whose);
        history.NoteETag(found.ETag, known, whose);
        history.NoteVersion(found.Version, known, whose);
    }

    private void CheckQuorum(Attempt attempt, KeyHistory history, Found found, string whose)
    {
        var isOwner = IsOwner(attempt);
        var strangers = attempt.Answers.Count(answer => answer.Value is not null && !isOwner(answer.Key));
        var isMetByOwners = IsMetByOwners(attempt);
        if (_looksInside && !isMetByOwners && strangers == 0)
            throw new SimulationFault($"{whose}: found by {string.Join(' ', attempt.Answers.Keys)}, fewer than its level requires.");
        var required = ReadLevelOf(attempt).Groups.Max(group => group.Required);
        if (_looksInside && attempt.Answers.Keys.Count(isOwner) + strangers < required)
            throw new SimulationFault($"{whose}: found by {string.Join(' ', attempt.Answers.Keys)}, but {required} are required.");
        if (_looksInside && found.IsSloppy != strangers > 0)
            throw new SimulationFault($"{whose} is {(found.IsSloppy ? "" : "not ")}marked sloppy with {strangers} non-owner responses.");
        if (found.IsSloppy && ((Get)attempt.Request).IsStrict) throw new SimulationFault($"{whose} is sloppy, but the read was strict.");
        if (strangers > 0) Cover("sloppy");
        if (isMetByOwners) Seen(attempt, history);
    }

    /// <summary>True for a read that lacks a quorum of owners, and is allowed to.</summary>
    private bool IsDegraded(Attempt attempt) => _simulation.HasSloppyReads && !IsMetByOwners(attempt)
        && attempt.Request is Get { IsStrict: false, Context.IsEmpty: true } get && get.R == Consistency.Default;

    /// <summary>A degraded read requires R responses, one of which is from an owner or has a record.</summary>
    private void CheckSloppyQuorum(Attempt attempt, string coverage)
    {
        Cover(coverage);
        var hasEvidence = attempt.Answers.Any(answer => answer.Value is not null || IsOwner(attempt)(answer.Key));
        if (_looksInside && (!hasEvidence || attempt.Answers.Count < ReadLevelOf(attempt).Groups.Single().Required))
            throw new SimulationFault($"{attempt} was answered by {string.Join(' ', attempt.Answers.Keys)}, which is no sloppy quorum.");
    }

    private void ShowsNothing(Attempt attempt, KeyHistory history, NotFound none)
    {
        Cover("not found");
        if (none.IsSloppy)
        {
            if (_looksInside && !IsDegraded(attempt)) throw new SimulationFault($"The response to {attempt} must not be sloppy.");
            CheckSloppyQuorum(attempt, "sloppy not found");
            CheckNoValueKnown(attempt, history);
        }
        else
        {
            NothingThere(attempt, history);
        }

        var whose = $"The response to {attempt}";
        history.NoteContext(attempt.Ring, none.Context, attempt.Read, whose);
    }

    /// <summary>"Not found" requires responses from R owners, none of which knows a live value.</summary>
    private void NothingThere(Attempt attempt, KeyHistory history)
    {
        if (_looksInside && !IsMetByOwners(attempt))
            throw new SimulationFault(
                $"{attempt}: nothing found by {string.Join(' ', attempt.Answers.Keys)}, fewer than its level requires.");
        Seen(attempt, history);
        CheckNoValueKnown(attempt, history);
    }

    private void CheckNoValueKnown(Attempt attempt, KeyHistory history)
    {
        var decisive = history.DecisiveOf(attempt.Read).ToList();
        // A delete may be skipped only if no write is known. An expired value needs a tombstone like any other.
        var value = decisive.Find(birth => attempt.Request is Delete || (!birth.IsDropped && birth.ValueAt(Now(attempt)) is not null));
        if (decisive.Exists(birth => birth.ExpiresAt is not null)) Cover("expired");
        if (value is not null) throw new SimulationFault($"{attempt}: nothing found, although {value} exists.");
    }

    private static DateTimeOffset Now(Attempt attempt) => attempt.Node.Time.GetUtcNow();

    private static int DeletesIn(IEnumerable<Birth> births, DateTimeOffset now, bool withDropped = false) =>
        births.Where(birth => birth.ValueAt(now) is null || (withDropped && birth.IsDropped)).DistinctBy(birth => birth.Write).Count();
}
