using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The creation of one version by a client's write.</summary>
/// <param name="Place">Its index in the key's history.</param>
/// <param name="Dot">Its dot.</param>
/// <param name="Past">The writes that its writer had seen, which it supersedes.</param>
/// <param name="Write">The client's write. A retried write may create more than one version.</param>
/// <param name="IsRetry">Whether the write was marked as a retry.</param>
/// <param name="Stamp">The timestamp from its replica's hybrid logical clock.</param>
/// <param name="ExpiresAt">The expiry in Unix milliseconds, or null for none.</param>
internal sealed record Birth(int Place, Dot Dot, DotSet Past, ClientWrite Write, bool IsRetry, HybridTimestamp Stamp, long? ExpiresAt)
{
    /// <summary>True once a replica has dropped the expired value. That replica never returns it again, whatever its clock says.</summary>
    public bool IsDropped { get; set; }

    /// <summary>True once a retry has confirmed this first attempt. Superseding it then hides the write's other copies.</summary>
    public bool IsConfirmed { get; set; }

    public bool IsConditional { get; set; }

    /// <summary>For a delete with a horizon, the Unix time in milliseconds before which it may hide concurrent versions.</summary>
    public long? Horizon { get; set; }

    /// <summary>The value that a reader sees at the given time, or null.</summary>
    public string? ValueAt(DateTimeOffset now) => now.ToUnixTimeMilliseconds() >= ExpiresAt ? null : Write.Value;

    public override string ToString() => $"{Write} {Dot}{(IsRetry ? " (repeated)" : "")}";
}

/// <summary>One logical write by a client, however often it is retried.</summary>
/// <param name="Number">Unique within the run.</param>
/// <param name="Value">A unique value, or null for a delete.</param>
internal sealed record ClientWrite(int Number, string? Value)
{
    public override string ToString() => Value ?? $"delete {Number}";
}

/// <summary>
/// The full history of one key, and what a node that knows part of it must return. Causality is tracked as sets of writes, never as version
/// vectors.
/// </summary>
internal sealed class KeyHistory
{
    private readonly List<Birth> _births = [];
    private readonly Dictionary<Dot, Birth> _byDot = [];
    private readonly Dictionary<string, DotSet> _contexts = [];
    private readonly Dictionary<string, Birth> _ownWrites = [];
    private readonly Dictionary<string, DotSet> _etags = [];
    private readonly Dictionary<string, DotSet> _versions = [];
    private readonly Dictionary<LevelPromise, DotSet> _acknowledged = [];
    private readonly Dictionary<ClientWrite, Dictionary<LevelPromise, DotSet>> _older = [];
    private DotSet _acknowledgedSloppily;

    public KeyHistory(string key, ConflictPolicy policy) => (Key, Policy) = (key, policy);

    public string Key { get; }

    public ConflictPolicy Policy { get; }

    public bool IsLastWriteWins => Policy == ConflictPolicy.LastWriteWins;

    public bool KeepsConcurrent => Policy == ConflictPolicy.KeepConcurrent;

    public IReadOnlyList<Birth> Births => _births;

    /// <summary>All writes acknowledged at any consistency level.</summary>
    public DotSet Acknowledged => _acknowledged.Values.Aggregate(_acknowledgedSloppily, (all, some) => all.Union(some));

    public Birth? BirthOf(Dot dot) => _byDot.GetValueOrDefault(dot);

    public Birth Bear(Sibling version, DotSet past, ClientWrite write, bool isRetry)
    {
        var dot = version.Dot;
        if (_byDot.TryGetValue(dot, out var first))
            throw new SimulationFault($"The dot {dot} of {first.Write} was assigned again, to {write}.");
        if (dot.Counter == 0) throw new SimulationFault($"The dot {dot} has a counter of 0.");
        if (!isRetry && _births.Exists(other => !other.IsRetry && ReferenceEquals(other.Write, write)))
            throw new SimulationFault($"{write} got a second dot, {dot}, but is not marked as a retry.");
        var birth = new Birth(_births.Count, dot, past, write, isRetry, version.Timestamp, version.ExpiresAtUnixMilliseconds);
        _births.Add(birth);
        _byDot.Add(dot, birth);
        return birth;
    }

    /// <summary>Records that a write, and with it its whole causal history, was acknowledged at a consistency level.</summary>
    public void Acknowledge(LevelPromise level, DotSet known) => _acknowledged[level] = _acknowledged.GetValueOrDefault(level).Union(known);

    /// <summary>Records that a write was acknowledged by a sloppy quorum.</summary>
    public void AcknowledgeSloppily(DotSet known) => _acknowledgedSloppily = _acknowledgedSloppily.Union(known);

    /// <summary>The writes acknowledged so far, by consistency level.</summary>
    public IReadOnlyDictionary<LevelPromise, DotSet> AcknowledgedByLevel() => new Dictionary<LevelPromise, DotSet>(_acknowledged);

    /// <summary>The acknowledged writes that a read must see if only owners respond.</summary>
    public static DotSet PromisedTo(LevelPromise level, IReadOnlyDictionary<LevelPromise, DotSet> acknowledged) => acknowledged.Where(pair => pair.Key.Meets(level))
        .Aggregate(DotSet.Empty, (all, pair) => all.Union(pair.Value));

    /// <summary>Records that a client sent or retried a write.</summary>
    public void Sent(ClientWrite write) => _older.TryAdd(write, new(_acknowledged));

    /// <summary>The writes acknowledged before the client first sent this write, whose quorums must intersect with its quorum.</summary>
    public DotSet OlderThan(ClientWrite write, LevelPromise level) => PromisedTo(level, _older[write]);

    /// <summary>The known versions that no known write supersedes.</summary>
    public IReadOnlyList<Birth> MaximalOf(DotSet known)
    {
        var superseded = known.Places().Aggregate(DotSet.Empty, (all, place) => all.Union(_births[place].Past));
        return [.. known.Except(superseded).Places().Select(place => _births[place])];
    }

    /// <summary>
    /// The maximal versions, excluding writes that have a superseded retry. Until the replicas converge, those may or may not be visible,
    /// depending on the order of merges. Also excludes versions that precede a delete's horizon, which the <see cref="ClientOracle"/> judges.
    /// </summary>
    public IReadOnlyList<Birth> CertainOf(DotSet known)
    {
        var maximal = MaximalOf(known);
        var repeated = known.Places().Select(place => _births[place])
            .Where(birth => (birth.IsRetry || birth.IsConfirmed) && !maximal.Contains(birth)).Select(birth => birth.Write).ToHashSet();
        var horizon = known.Places().Max(place => _births[place].Horizon);
        var deleted = maximal.Where(birth => maximal.Count > 1 && birth.Stamp.UnixMilliseconds < horizon).Select(birth => birth.Write).ToHashSet();
        return [.. maximal.Where(birth => !repeated.Contains(birth.Write) && !deleted.Contains(birth.Write))];
    }

    /// <summary>The certain versions, each write under its lowest dot, which is the one that readers see.</summary>
    public IEnumerable<Birth> LowestOf(DotSet known) => CertainOf(known).GroupBy(birth => birth.Write).Select(copies => copies.MinBy(birth => birth.Dot)!);

    /// <summary>The version that a reader sees under last-write-wins, or null if that is uncertain.</summary>
    public Birth? WinnerOf(DotSet known) =>
        CertainOf(known).Count < MaximalOf(known).Count ? null : LowestOf(known).MaxBy(birth => (birth.Stamp, birth.Dot));

    /// <summary>The versions that determine the result of a read.</summary>
    public IEnumerable<Birth> DecisiveOf(DotSet known) => !IsLastWriteWins ? LowestOf(known) : WinnerOf(known) is { } winner ? [winner] : [];

    /// <summary>A vector must cover exactly the known writes.</summary>
    public void Verify(VersionVector vector, DotSet known, string whose)
    {
        foreach (var birth in _births)
        {
            if (vector.Covers(birth.Dot) != known.Contains(birth.Place))
                throw new SimulationFault(
                    $"{whose}: the vector {vector} {(vector.Covers(birth.Dot) ? "covers" : "does not cover")} {birth}; "
                    + $"known: {Print(known)}.");
        }

        foreach (var entry in vector.Entries)
        {
            if (!_byDot.ContainsKey(new Dot(entry.Actor, entry.Counter)))
                throw new SimulationFault($"{whose}: the vector {vector} covers nonexistent writes by {entry.Actor}.");
        }
    }

    /// <summary>A record must hold exactly the maximal versions, as they were written.</summary>
    public void Verify(Record record, DotSet known, string whose)
    {
        Verify(record.Vector, known, whose);
        var maximal = MaximalOf(known);
        foreach (var sibling in record.Siblings)
        {
            if (!_byDot.TryGetValue(sibling.Dot, out var birth))
                throw new SimulationFault($"{whose} holds {sibling.Dot}, which was never written.");
            if (!maximal.Contains(birth))
                throw new SimulationFault($"{whose} holds {birth}, which is superseded; known: {Print(known)}.");
            if (sibling.DroppedValueHash is null && TextOf(sibling) != birth.Write.Value)
                throw new SimulationFault($"{whose} holds '{TextOf(sibling)}' under the dot of {birth}.");
        }

        var lost = CertainOf(known).FirstOrDefault(birth => record.Siblings.All(sibling => sibling.Dot != birth.Dot));
        if (lost is not null) throw new SimulationFault($"{whose} lacks {lost}, which is not superseded; known: {Print(known)}.");
    }

    /// <summary>A context must cover exactly the writes that were known when it was issued.</summary>
    public void NoteContext(Ring ring, ReadOnlyMemory<byte> context, DotSet known, string whose)
    {
        if (ring.ContextCodec.Open(context, Token.Of(Encoding.UTF8.GetBytes(Key)), out var opened) != ContextVerdict.Genuine)
            throw new SimulationFault($"{whose} has a context that fails verification.");
        Verify(opened.Vector, known, whose);
        _contexts[Convert.ToHexString(context.Span)] = known;
    }

    /// <summary>
    /// Checks the context in a write's response. Unless the write is the only version, the context must name it and cover only its past.
    /// </summary>
    /// <returns>True if the context covers all known writes.</returns>
    public bool NoteWriteContext(Ring ring, ReadOnlyMemory<byte> context, ClientWrite write, DotSet known, string whose)
    {
        ring.ContextCodec.Open(context, Token.Of(Encoding.UTF8.GetBytes(Key)), out var opened);
        if (opened.OwnDot == default)
        {
            if (DecisiveOf(known).FirstOrDefault(birth => birth.Write != write) is { } unseen)
                throw new SimulationFault($"{whose} has a context that covers {unseen}, which its writer has not seen.");
            NoteContext(ring, context, known, whose);
            return true;
        }

        if (BirthOf(opened.OwnDot) is not { } own || own.Write != write || !known.Contains(own.Place))
            throw new SimulationFault($"{whose} has a context that names {opened.OwnDot}, which is not this write.");
        var covered = _births.Where(birth => opened.Vector.Covers(birth.Dot)).Aggregate(DotSet.Empty, (all, birth) => all.With(birth.Place));
        if (MaximalOf(known).FirstOrDefault(birth => covered.Contains(birth.Place)) is { } sibling)
            throw new SimulationFault($"{whose} has a context that covers the sibling {sibling}.");
        NoteContext(ring, context, covered, whose);
        _ownWrites[Convert.ToHexString(context.Span)] = own;
        return false;
    }

    /// <summary>The write that a context names apart from its vector, or null.</summary>
    public Birth? OwnWriteOf(ReadOnlyMemory<byte> context) => _ownWrites.GetValueOrDefault(Convert.ToHexString(context.Span));

    /// <summary>The writes that a context's vector covers.</summary>
    public DotSet KnownTo(ReadOnlyMemory<byte> context) => context.IsEmpty ? DotSet.Empty : _contexts[Convert.ToHexString(context.Span)];

    /// <summary>The writes that a read with this context must know.</summary>
    public DotSet FloorOf(ReadOnlyMemory<byte> context) => OwnWriteOf(context) is { } own ? KnownTo(context).With(own.Place) : KnownTo(context);

    /// <summary>An ETag must always identify the same set of visible versions. Skipped if that set is uncertain.</summary>
    public void NoteETag(string etag, DotSet known, string whose)
    {
        if (ShownOf(known) is not { } shown) return;
        Note(_etags, etag, shown, $"{whose}: the ETag {etag}");
    }

    /// <summary>A version string must always identify the same set of known writes.</summary>
    public void NoteVersion(string version, DotSet known, string whose) =>
        Note(_versions, version, known, $"{whose}: the version {version}");

    /// <summary>
    /// Whether a condition holds given the known writes, or null if that is uncertain. A key without a value satisfies only "does not
    /// exist", even if the ETag matches.
    /// </summary>
    public bool? Meets(WriteCondition condition, DotSet known, DateTimeOffset now)
    {
        if (IsLastWriteWins && !known.IsEmpty && WinnerOf(known) is null) return null;
        if (DecisiveOf(known).Any(birth => birth.IsDropped)) return null;
        var hasValue = DecisiveOf(known).Any(birth => birth.ValueAt(now) is not null);
        if (!hasValue && !IsLastWriteWins && CertainOf(known).Count < MaximalOf(known).Count) return null;
        switch (condition.Kind)
        {
            case WriteConditionKind.ETagIs when _etags.TryGetValue(condition.Text, out var shown):
                return ShownOf(known) is { } present ? hasValue && present.Equals(shown) : null;
            case WriteConditionKind.VersionIs when _versions.TryGetValue(condition.Text, out var seen):
                return hasValue && seen.Equals(known);
            case WriteConditionKind.Exists or WriteConditionKind.DoesNotExist:
                return hasValue == (condition.Kind == WriteConditionKind.Exists);
            default:
                return null;
        }
    }

    public string Print(DotSet known) => known.IsEmpty
        ? "none"
        : string.Join(", ", known.Places().Select(place => _births[place].ToString()));

    public static string? TextOf(Sibling sibling) =>
        sibling.IsTombstone || sibling.DroppedValueHash is not null ? null : Encoding.UTF8.GetString(sibling.Value.Span);

    /// <summary>The versions that a reader sees, or null if that is uncertain. A write applied twice appears under its lower dot.</summary>
    private DotSet? ShownOf(DotSet known)
    {
        if (known.IsEmpty) return DotSet.Empty;
        return CertainOf(known).Count < MaximalOf(known).Count
            ? null
            : DecisiveOf(known).Aggregate(DotSet.Empty, (all, birth) => all.With(birth.Place));
    }

    private void Note(Dictionary<string, DotSet> notes, string text, DotSet known, string what)
    {
        if (notes.TryGetValue(text, out var before) && !before.Equals(known))
            throw new SimulationFault($"{what} identifies {Print(known)}, but previously identified {Print(before)}.");
        notes[text] = known;
    }
}
