namespace AkkaKv.Protocol;

/// <summary>Encodes a <see cref="MergeableState"/> as the value of a sibling. src/Node/FORMAT.md describes the bytes.</summary>
/// <remarks>An update keeps the bytes of other elements and remembered writes, so the commit log stores only a patch.</remarks>
internal static class StateCodec
{
    /// <summary>The first byte, which no JSON starts with.</summary>
    public const byte Marker = 0;

    private const byte BasicFormat = 1;

    /// <summary>The basic format, followed by the generations.</summary>
    private const byte GenerationsFormat = 2;

    public static byte[] Encode(MergeableState state)
    {
        var hasGenerations = state.LiveSince is not null || state.Expired.Length > 0;
        var writer = StateWriter.Begin(state.Lineage);
        writer.Number(Marker);
        writer.Number(hasGenerations ? GenerationsFormat : BasicFormat);
        WriteLineage(writer, state.Lineage);

        WriteContents(writer, state.Type, state.Elements, state.Shares);
        writer.Count(state.PendingRemovals.Length);
        foreach (var removal in state.PendingRemovals) WriteRemoval(writer, removal);
        WriteRecent(writer, state.Writes);
        if (hasGenerations) WriteGenerations(writer, state);
        return writer.End();
    }

    /// <summary>Returns null if the bytes are not a state. The result shares memory with them.</summary>
    /// <param name="type">The type that the sibling's content type names.</param>
    /// <param name="bytes">The sibling's value.</param>
    /// <param name="names">
    /// If given, in order, the elements with other names stay <see cref="Element.Undecoded"/>. Such a state can be edited under these names
    /// and encoded with the same actors in its lineage, but not merged or rendered.
    /// </param>
    public static MergeableState? TryDecode(MergeableType type, ReadOnlyMemory<byte> bytes, List<byte[]>? names = null)
    {
        if (bytes.Span is not [Marker, BasicFormat or GenerationsFormat, ..]) return null;
        try
        {
            var reader = new StateReader(bytes[2..]);
            var lineage = ReadLineage(ref reader);
            var state = new MergeableState(type)
            {
                Lineage = lineage,
                Elements = ReadElements(ref reader, lineage, type, names),
                Shares = ReadShares(ref reader, lineage),
                PendingRemovals = ReadRemovals(ref reader, lineage),
                Writes = ReadRecent(ref reader, lineage),
            };
            if (bytes.Span[1] == GenerationsFormat) state = ReadGenerations(ref reader, state, names);
            return reader.IsAtEnd ? state : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static void WriteLineage(StateWriter writer, Lineage lineage)
    {
        writer.Count(lineage.Entries.Length);
        foreach (var entry in lineage.Entries)
        {
            writer.Actor(entry.Actor);
            writer.Number(entry.Counter);
            writer.Number(entry.Successor.Counter);
            if (entry.Successor != default) writer.ActorIndex(entry.Successor.Actor);
        }
    }

    private static Lineage ReadLineage(ref StateReader reader)
    {
        var entries = new LineageEntry[reader.Count()];
        var successors = new (ulong Counter, int Index)[entries.Length];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = new LineageEntry(reader.Actor(), reader.Number(), default);
            successors[i].Counter = reader.Number();
            if (successors[i].Counter != 0) successors[i].Index = reader.Index(entries.Length);
        }

        for (var i = 0; i < entries.Length; i++)
        {
            var (counter, index) = successors[i];
            if (counter != 0) entries[i] = entries[i] with { Successor = new Dot(entries[index].Actor, counter) };
        }

        return new Lineage(entries);
    }

    private static void WriteContents(StateWriter writer, MergeableType type, Element[] elements, CounterShare[] shares)
    {
        writer.Count(elements.Sum(element => Math.Max(1, element.UndecodedCount)));
        foreach (ref readonly var element in elements.AsSpan()) WriteElement(writer, element, type);
        writer.Count(shares.Length);
        foreach (var share in shares) WriteShare(writer, share);
    }

    private static void WriteElement(StateWriter writer, in Element element, MergeableType type)
    {
        if (element.UndecodedCount > 0)
        {
            writer.Raw(element.Value.Span);
            return;
        }

        writer.Bytes(element.Name.Span);
        writer.Dot(element.Dot);
        if (type == MergeableType.Set) return;
        writer.Fixed64(element.Timestamp.Value);
        writer.Bytes(element.Value.Span);
    }

    private static Element[] ReadElements(ref StateReader reader, Lineage lineage, MergeableType type)
    {
        var elements = new Element[reader.Count()];
        for (var i = 0; i < elements.Length; i++) elements[i] = ReadElement(ref reader, lineage, type);
        return elements;
    }

    private static Element[] ReadElements(ref StateReader reader, Lineage lineage, MergeableType type, List<byte[]>? names)
    {
        if (names is null) return ReadElements(ref reader, lineage, type);
        List<Element> elements = [];
        var left = reader.Count();
        foreach (var name in names)
        {
            left -= SkipElements(ref reader, type, left, name, elements);
            for (; left > 0 && reader.PeekBytes().SequenceEqual(name); left--) elements.Add(ReadElement(ref reader, lineage, type));
        }

        SkipElements(ref reader, type, left, before: null, elements);
        return [.. elements];
    }

    /// <summary>Adds the elements before a name, or all that are left, as one undecoded run. Returns their number.</summary>
    private static int SkipElements(ref StateReader reader, MergeableType type, int left, byte[]? before, List<Element> elements)
    {
        var first = reader;
        var count = 0;
        for (; count < left && (before is null || reader.PeekBytes().SequenceCompareTo(before) < 0); count++)
        {
            reader.SkipBytes();
            reader.Number();
            reader.Number();
            if (type == MergeableType.Set) continue;
            reader.Fixed64();
            reader.SkipBytes();
        }

        var bytes = reader.Since(first.Position);
        if (count > 0) elements.Add(Element.Undecoded(first.Bytes(), bytes, count));
        return count;
    }

    private static Element ReadElement(ref StateReader reader, Lineage lineage, MergeableType type) => type == MergeableType.Set
        ? new Element(reader.Bytes(), reader.Dot(lineage), default, default)
        : new Element(reader.Bytes(), reader.Dot(lineage), new HybridTimestamp(reader.Fixed64()), reader.Bytes());

    private static void WriteShare(StateWriter writer, CounterShare share)
    {
        writer.Dot(new Dot(share.Actor, share.First));
        writer.Flagged((long)share.FinalUpTo, share.InheritedUpTo > 0);
        if (share.InheritedUpTo > 0) writer.Number(share.InheritedUpTo);
        writer.Count(share.Runs.Length);
        var previous = share.First - 1;
        foreach (var run in share.Runs)
        {
            writer.Number(((run.Last - previous) << 1) | (run.IsUniform ? 1UL : 0));
            writer.Signed(run.Sum);
            previous = run.Last;
        }

        writer.Count(share.Canceled.Length);
        foreach (var addition in share.Canceled)
        {
            writer.Number(addition.Counter);
            writer.Signed(addition.Amount);
        }
    }

    private static CounterShare[] ReadShares(ref StateReader reader, Lineage lineage)
    {
        var shares = new CounterShare[reader.Count()];
        for (var i = 0; i < shares.Length; i++)
        {
            var first = reader.Dot(lineage);
            var (finalUpTo, hasInherited) = reader.Flagged();
            var inheritedUpTo = hasInherited ? reader.Number() : 0;
            var runs = ReadRuns(ref reader, first.Counter);
            var canceled = new CanceledAddition[reader.Count()];
            for (var j = 0; j < canceled.Length; j++) canceled[j] = new CanceledAddition(reader.Number(), (long)reader.Signed());
            shares[i] = new CounterShare(first.Actor, first.Counter, runs)
            {
                FinalUpTo = (ulong)finalUpTo,
                InheritedUpTo = inheritedUpTo,
                Canceled = canceled,
            };
        }

        return shares;
    }

    private static CounterRun[] ReadRuns(ref StateReader reader, ulong first)
    {
        var runs = new CounterRun[reader.Count()];
        if (runs.Length == 0) throw new InvalidDataException("A counter's share has no run.");
        var last = first - 1;
        for (var i = 0; i < runs.Length; i++)
        {
            var header = reader.Number();
            if (header >> 1 == 0) throw new InvalidDataException("A counter's run is empty.");
            last += header >> 1;
            runs[i] = new CounterRun(last, reader.Signed(), IsUniform: (header & 1) == 1);
        }

        return runs;
    }

    private static void WriteRemoval(StateWriter writer, PendingRemoval removal)
    {
        writer.Dot(removal.Dot);
        writer.Number((ulong)removal.AppliedAt);
        writer.Count(removal.Context.Entries.Length);
        foreach (var entry in removal.Context.Entries)
        {
            writer.Actor(entry.Actor);
            writer.Number(entry.Counter);
        }

        writer.Count(removal.Names.Length);
        foreach (var name in removal.Names) writer.Bytes(name.Span);
    }

    private static PendingRemoval[] ReadRemovals(ref StateReader reader, Lineage lineage)
    {
        var removals = new PendingRemoval[reader.Count()];
        for (var i = 0; i < removals.Length; i++)
        {
            var dot = reader.Dot(lineage);
            var appliedAt = (long)reader.Number();
            var context = new VectorEntry[reader.Count()];
            for (var j = 0; j < context.Length; j++) context[j] = new VectorEntry(reader.Actor(), reader.Number());
            var names = new ReadOnlyMemory<byte>[reader.Count()];
            for (var j = 0; j < names.Length; j++) names[j] = reader.Bytes();
            removals[i] = new PendingRemoval(dot, appliedAt, VersionVector.OfOwned(context), names);
        }

        return removals;
    }

    private static void WriteRecent(StateWriter writer, RecentWrites writes)
    {
        writer.Number(writes.ForgottenUpTo);
        writer.Flagged(writes.Checkpoint, writes.HasOutage);
        writer.Count(writes.Entries.Length);
        foreach (ref readonly var write in writes.Entries.AsSpan())
        {
            writer.Fixed64(write.Key.Writer);
            writer.Fixed64(write.Key.Stamp);
            writer.Dot(write.Dot);
            writer.Flagged(write.AppliedAt, write.IsRetry);
            writer.Signed(write.Amount);
        }
    }

    private static RecentWrites ReadRecent(ref StateReader reader, Lineage lineage)
    {
        var forgottenUpTo = reader.Number();
        var (checkpoint, hasOutage) = reader.Flagged();
        var entries = new RecentWrite[reader.Count()];
        for (var i = 0; i < entries.Length; i++)
        {
            var key = new WriteKey(reader.Fixed64(), reader.Fixed64());
            var dot = reader.Dot(lineage);
            var (appliedAt, isRetry) = reader.Flagged();
            entries[i] = new RecentWrite(key, dot, appliedAt, (long)reader.Signed(), isRetry);
        }

        return new RecentWrites(entries) { ForgottenUpTo = forgottenUpTo, Checkpoint = checkpoint, HasOutage = hasOutage };
    }

    private static void WriteGenerations(StateWriter writer, MergeableState state)
    {
        writer.Flagged(state.LiveSince ?? 0, state.LiveSince is not null);
        writer.Count(state.Expired.Length);
        foreach (var generation in state.Expired)
        {
            writer.Number((ulong)generation.Since);
            writer.Flagged(generation.Until, generation.EndedInOutage);
            WriteContents(writer, state.Type, generation.Elements, generation.Shares);
        }
    }

    private static MergeableState ReadGenerations(ref StateReader reader, MergeableState state, List<byte[]>? names)
    {
        var (liveSince, hasLiveSince) = reader.Flagged();
        var expired = new Generation[reader.Count()];
        for (var i = 0; i < expired.Length; i++)
        {
            var since = (long)reader.Number();
            var (until, endedInOutage) = reader.Flagged();
            if (since >= until) throw new InvalidDataException("A generation ends before it begins.");
            var elements = ReadElements(ref reader, state.Lineage, state.Type, names);
            expired[i] = new Generation(since, until, elements, ReadShares(ref reader, state.Lineage)) { EndedInOutage = endedInOutage };
        }

        return state with { LiveSince = hasLiveSince ? liveSince : null, Expired = expired };
    }
}
