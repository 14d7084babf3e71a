using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>A member's view of a partition's latest purge.</summary>
/// <param name="Number">The purge number. A record that was read under a lower number is rejected.</param>
/// <param name="Id">Identifies the purge that raised the number; 0 if the number was adopted from another node.</param>
/// <param name="IsOpen">True until the purge announces that all replicas have removed their records.</param>
internal sealed record PurgeState(ulong Number, ulong Id, bool IsOpen)
{
    /// <summary>
    /// The version vector entries that this purge pruned, by token; null if there are none. Until the next purge they are stripped from
    /// every incoming record and context, because a record read under this purge number may still contain them. If a client reintroduces an
    /// entry after that, the only effect is a longer vector.
    /// </summary>
    public ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>>? Pruned { get; init; }

    /// <summary>The ballot and revision bounds that stand in for purged strong keys. They carry over to later purges.</summary>
    public RegisterFloor Floor { get; init; }

    /// <summary>The members that may hold stray copies. They carry over to later purges.</summary>
    public StrayMarks Marks { get; init; } = StrayMarks.None;

    /// <summary>The state of a partition that was never purged.</summary>
    public static PurgeState None { get; } = new(0, 0, false);

    /// <summary>The state once another purge has begun.</summary>
    public PurgeState Next(ulong number, ulong id, bool isOpen) => new(number, id, isOpen) { Floor = Floor, Marks = Marks };
}

/// <summary>
/// This node's purge numbers. A purge permanently removes tombstones and expired records from a partition, and first increments the
/// partition's purge number. Records travel with the number that they were read under, and replicas reject a stale one, so a delayed
/// message cannot resurrect a deleted key. The table also holds the node's <see cref="StrayMarks"/>.
/// </summary>
/// <remarks>
/// <para>A number is durable before it is used or announced, and never decreases. The first change creates the file <c>purges</c>, a
/// <see cref="CheckedFile"/> that wraps <c>PurgeNumbers</c>.</para>
/// <para>Numbers are kept per token range: both halves of a split partition inherit its number, and a merged partition takes the higher of
/// the two.</para>
/// <para>A counter is used instead of a grace period because a paused process can delay a message for any length of time.</para>
/// <para>Thread-safe: readers load an immutable snapshot, and writers hold a lock during the sync. Event loops may only read.</para>
/// </remarks>
internal sealed class PurgeTable
{
    /// <summary>The name of the file in the data directory.</summary>
    public const string FileName = "purges";

    private readonly Action<byte[]> _persist;
    private readonly Lock _gate = new();
    private volatile TokenMap<PurgeState> _ranges = TokenMap<PurgeState>.Of(PurgeState.None);
    private volatile string? _failure;

    /// <summary>Creates an empty table.</summary>
    /// <param name="persist">Makes the encoded table durable; throws <see cref="IOException"/> if it cannot.</param>
    public PurgeTable(Action<byte[]> persist) => _persist = persist;

    public Func<Token, TokenRange> PartitionAround { get; set; } = _ => TokenRange.All;

    /// <inheritdoc cref="Pruning.IsFormerMember"/>
    public Func<ReplicaId, bool> IsFormerMember { get; set; } = _ => false;

    /// <summary>Partitions to purge ahead of schedule. Not durable: the next write to an affected key adds its partition again.</summary>
    public LongVectors LongVectors { get; } = new();

    /// <summary>Why the latest write of the table failed, as a clause; null if it succeeded.</summary>
    public string? Failure => _failure;

    /// <summary>A snapshot of all states.</summary>
    public TokenMap<PurgeState> Current => _ranges;

    /// <summary>The encoded table, for a new member.</summary>
    public byte[] Encoded => Encode(_ranges);

    /// <summary>Reads a data directory's table. Throws <see cref="InvalidDataException"/> if it is corrupt.</summary>
    public static PurgeTable Open(IFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileName);
        return CheckedFile.Read(files, path) is { } stored ? Load(stored, WriteFile) : new PurgeTable(WriteFile);

        void WriteFile(byte[] bytes) => CheckedFile.Write(files, path, bytes);
    }

    /// <summary>Creates a table with stored content.</summary>
    public static PurgeTable Load(ReadOnlyMemory<byte> stored, Action<byte[]> persist) => new(persist) { _ranges = Decode(stored) };

    /// <summary>Describes what is wrong with the file's content; null if it is valid.</summary>
    public static string? Validate(byte[] content)
    {
        try
        {
            Decode(content);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    /// <summary>The purge number of the token's partition.</summary>
    public ulong NumberOf(Token token) => _ranges.ValueOf(token).Number;

    /// <summary>The bounds that stand in for the purged strong keys in the token's partition.</summary>
    public RegisterFloor FloorOf(Token token) => _ranges.ValueOf(token).Floor;

    /// <summary>The bounds that stand in for the purged strong keys in a partition.</summary>
    public RegisterFloor FloorOf(TokenRange range) =>
        _ranges.ValuesOf(range).Aggregate(default(RegisterFloor), (floor, state) => floor.Merge(state.Floor));

    /// <summary>The vector entries to strip from the records and contexts of keys with this token; may be empty.</summary>
    public ImmutableArray<VersionActor> PrunedOf(Token token) =>
        _ranges.ValueOf(token).Pruned is { } pruned && pruned.TryGetValue(token.Value, out var actors) ? actors : [];

    /// <summary>The state of a partition: the highest number in it, and open if any part of it is.</summary>
    public PurgeState Of(TokenRange range)
    {
        var (highest, isOpen) = (PurgeState.None, false);
        foreach (var state in _ranges.ValuesOf(range))
        {
            isOpen |= state.IsOpen;
            if (state.Number >= highest.Number) highest = state;
        }

        return highest.IsOpen == isOpen ? highest : highest with { IsOpen = isOpen };
    }

    /// <summary>Raises a partition's number for a purge. Durable on return, and idempotent for the same purge.</summary>
    /// <param name="range">The partition.</param>
    /// <param name="number">The purge's number.</param>
    /// <param name="id">The purge's ID.</param>
    /// <param name="acceptsAdopted">False to treat a number that this node has adopted like that of another purge.</param>
    /// <returns>False if another purge has raised the partition to this number or a higher one.</returns>
    public bool TryRaise(TokenRange range, ulong number, ulong id, bool acceptsAdopted = true)
    {
        lock (_gate)
        {
            foreach (var state in _ranges.ValuesOf(range))
            {
                // An adopted number (ID 0) belongs to a running purge that has yet to contact this member.
                var isSamePurge = state.Id == id || (state.Id == 0 && acceptsAdopted);
                if (state.Number > number || (state.Number == number && !isSamePurge)) return false;
            }

            Change(range, state => state.Number == number && state.Id == id ? state : state.Next(number, id, isOpen: true));
            return true;
        }
    }

    /// <summary>
    /// Raises the floor of the token's partition before a strong key is purged. Durable on return. When many keys are purged, only a few of
    /// them actually raise it.
    /// </summary>
    public void RaiseFloor(Token token, RegisterFloor floor) => RaiseFloor(PartitionAround(token), floor);

    /// <summary>Raises a partition's floor, as when a new replica inherits it from an old one. Durable on return.</summary>
    public void RaiseFloor(TokenRange range, RegisterFloor floor)
    {
        lock (_gate) Change(range, state => state with { Floor = state.Floor.Merge(floor) });
    }

    /// <summary>Raises the round of a partition's floor for a <see cref="PartitionPrepare"/>. Durable on return.</summary>
    /// <returns>False if any part of the range has already reached the round.</returns>
    public bool TryPromise(TokenRange range, ulong round)
    {
        lock (_gate)
        {
            if (FloorOf(range).Round >= round) return false;
            Change(range, state => state with { Floor = state.Floor with { Round = round } });
            return true;
        }
    }

    /// <summary>True if this purge has raised the partition to this number, and no later one has raised it since.</summary>
    public bool IsOf(TokenRange range, ulong number, ulong id) =>
        _ranges.ValuesOf(range).All(state => state.Number == number && state.Id == id);

    /// <summary>Records that a purge has ended. Returns false if a later one has started.</summary>
    /// <param name="range">The partition.</param>
    /// <param name="number">The purge's number.</param>
    /// <param name="id">The purge's ID.</param>
    /// <param name="updateMarks">Applies what the purge has learned about stray copies; null to keep the marks.</param>
    public bool Close(TokenRange range, ulong number, ulong id, Func<StrayMarks, StrayMarks>? updateMarks = null)
    {
        lock (_gate)
        {
            if (_ranges.ValuesOf(range).Any(state => state.Number > number)) return false;
            Change(range, state =>
            {
                var closed = state.Number == number ? state with { Id = id, IsOpen = false } : state.Next(number, id, isOpen: false);
                return updateMarks is null ? closed : closed with { Marks = updateMarks(closed.Marks) };
            });
            return true;
        }
    }

    /// <summary>The stray marks of a partition.</summary>
    public StrayMarks MarksOf(TokenRange range) =>
        _ranges.ValuesOf(range).Select(state => state.Marks).Aggregate((merged, marks) => merged.Merge(marks));

    /// <summary>Adds a stray mark to the token's partition. Durable on return.</summary>
    public void Mark(Token token, StrayMark mark)
    {
        lock (_gate)
        {
            if (_ranges.ValueOf(token).Marks.Covers(mark.Holder, mark.PurgeNumber)) return;
            Change(PartitionAround(token), state => state with { Marks = state.Marks.With(mark) });
        }
    }

    /// <summary>Marks members under the current purge numbers. Durable on return.</summary>
    public void MarkAll(IEnumerable<(TokenRange Range, ReplicaId Holder)> holders)
    {
        lock (_gate)
        {
            var marked = _ranges;
            foreach (var (range, holder) in holders)
                marked = marked.With(range, state => state with { Marks = state.Marks.With(new StrayMark(holder, state.Number)) });
            Persist(marked);
        }
    }

    /// <summary>Records that all members have reported their holdings of these partitions in a term. Durable on return.</summary>
    public void NoteSurveyed(IEnumerable<TokenRange> ranges, uint term)
    {
        lock (_gate)
        {
            var noted = _ranges;
            foreach (var range in ranges) noted = noted.With(range, state => state with { Marks = state.Marks.SurveyedIn(term) });
            Persist(noted);
        }
    }

    /// <summary>Updates the stray marks for a ring. Call it before that ring is stored. Durable on return.</summary>
    /// <param name="before">The stored ring; null for none.</param>
    /// <param name="after">The new ring.</param>
    /// <param name="self">This node.</param>
    public void UseRing(RingDocument? before, RingDocument after, ReplicaId self)
    {
        // The members of such a ring have kept no marks, so only a survey finds their stray copies.
        if (after.Version < ClusterVersion.Version050) return;

        // A cluster that keeps marks from its first ring has no unmarked copies.
        if (after.Epoch == DataDirectory.FirstEpoch) NoteSurveyed([TokenRange.All], Ring.MarkTermOf(after));
        if (before is null) return;
        MarkAll(FormerOwners.Between(before, after, self));
        if (after.Generation == before.Generation) return;

        // The disks were restored from copies of different ages, so a holder's copy may be newer than its sender's marks.
        lock (_gate) Change(TokenRange.All, state => state with { Marks = state.Marks with { SurveyedTerm = 0 } });
    }

    /// <summary>
    /// Records the vector entries that a purge is about to prune. The caller checks <see cref="IsOf"/> first. That is not asserted here,
    /// because another thread can adopt a higher number at any time.
    /// </summary>
    public void NotePruned(TokenRange range, IEnumerable<PrunedKey> keys)
    {
        lock (_gate)
        {
            var noted = ImmutableSortedDictionary.CreateBuilder<ulong, ImmutableArray<VersionActor>>();
            foreach (var key in keys.Where(key => !key.Actors.IsEmpty && range.Contains(new Token(key.Token))))
                noted[key.Token] = key.Actors;
            if (noted.Count == 0) return;
            Change(range, state => state with
            {
                Pruned = noted.ToImmutable().AddRange(PrunedIn(state).Where(known => !noted.ContainsKey(known.Key))),
            });
        }
    }

    /// <summary>
    /// Adopts a number from a node that rejected an older one. Durable on return. The purge must still ask this member to raise it.
    /// </summary>
    public void Adopt(TokenRange range, ulong number)
    {
        lock (_gate) Change(range, state => state.Number >= number ? state : state.Next(number, id: 0, isOpen: true));
    }

    /// <summary>Adopts a number for the token's partition if it is higher than the current one.</summary>
    public void Adopt(Token token, ulong number)
    {
        if (number > NumberOf(token)) Adopt(PartitionAround(token), number);
    }

    /// <summary>True if <see cref="AdoptIfPossible"/> would write the table.</summary>
    public bool ShouldAdopt(Token token, ulong number) => number > NumberOf(token) && _failure is null;

    /// <summary>
    /// Adopts a number if the disk accepts it. Keeping the older number is safe, because other replicas reject records that carry it.
    /// </summary>
    public void AdoptIfPossible(Token token, ulong number)
    {
        if (_failure is not null) return;
        try
        {
            Adopt(token, number);
        }
        catch (IOException)
        {
            // The node reports it through Failure.
        }
    }

    /// <summary>After a <see cref="Failure"/>, tests whether the table can be written again.</summary>
    public void TryRecover()
    {
        if (_failure is null) return;
        try
        {
            lock (_gate) Write(_ranges);
        }
        catch (IOException)
        {
            // The failure stays.
        }
    }

    /// <summary>Adopts another member's numbers where they are higher. A new member does this before accepting any record.</summary>
    public void TakeAll(ReadOnlyMemory<byte> encoded)
    {
        lock (_gate)
        {
            var taken = _ranges;
            foreach (var (range, theirs) in Decode(encoded).Parts)
            {
                taken = taken.With(range, state =>
                {
                    var latest = state.Number >= theirs.Number ? state : theirs with { Id = theirs.IsOpen ? 0 : theirs.Id };
                    var marks = state.Marks.SurveyedIn(theirs.Marks.SurveyedTerm);
                    return latest with { Floor = state.Floor.Merge(theirs.Floor), Marks = marks };
                });
            }

            Persist(taken);
        }
    }

    private void Change(TokenRange range, Func<PurgeState, PurgeState> change) => Persist(_ranges.With(range, change));

    private void Persist(TokenMap<PurgeState> changed)
    {
        // Even a caller that changes nothing may have waited for another thread's sync.
        BlockingIo.Default.AssertAllowed(FileName);
        if (changed.Parts.SequenceEqual(_ranges.Parts)) return;
        Write(changed);
        _ranges = changed;
    }

    private void Write(TokenMap<PurgeState> ranges)
    {
        try
        {
            _persist(Encode(ranges));
            _failure = null;
        }
        catch (IOException e)
        {
            _failure ??= $"it cannot store its purge numbers: {e.Message}";
            throw;
        }
    }

    private static ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>> PrunedIn(PurgeState state) =>
        state.Pruned ?? ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>>.Empty;

    private static byte[] Encode(TokenMap<PurgeState> ranges)
    {
        var wire = new Wire.PurgeNumbers();
        wire.Ranges.AddRange(ranges.Parts.Select(part => new Wire.PurgeRange
        {
            From = part.Range.First.Value,
            Number = part.Value.Number,
            Id = part.Value.Id,
            IsOpen = part.Value.IsOpen,
            Floor = PurgeCodec.ToWire(part.Value.Floor),
            Pruned = { PrunedIn(part.Value).Select(key => PurgeCodec.ToWire(new PrunedKey(key.Key, 0, key.Value))) },
            Marks = { part.Value.Marks.Holders.Select(ToWire) },
            SurveyedTerm = part.Value.Marks.SurveyedTerm,
        }));
        return wire.ToByteArray();
    }

    private static Wire.StrayMark ToWire(StrayMark mark) => new() { Holder = mark.Holder.Value, PurgeNumber = mark.PurgeNumber };

    private static StrayMark FromWire(Wire.StrayMark mark) => new(new ReplicaId(mark.Holder), mark.PurgeNumber);

    private static PurgeState FromWire(Wire.PurgeRange range) => new(range.Number, range.Id, range.IsOpen)
    {
        Pruned = range.Pruned.Count == 0
            ? null
            : range.Pruned.Select(PurgeCodec.FromWire).ToImmutableSortedDictionary(key => key.Token, key => key.Actors),
        Floor = PurgeCodec.FromWire(range.Floor),
        Marks = new StrayMarks([.. range.Marks.Select(FromWire)], range.SurveyedTerm),
    };

    private static TokenMap<PurgeState> Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return TokenMap<PurgeState>.Of(
                [.. Wire.PurgeNumbers.Parser.ParseFrom(bytes.Span).Ranges.Select(range => (range.From, FromWire(range)))]);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"The purge numbers cannot be decoded: {e.Message}", e);
        }
    }
}
