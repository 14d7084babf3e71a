using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The state of the latest purge of a partition, as a member knows it.</summary>
/// <param name="Number">The purge number. A record that was read from a store under an older one is refused.</param>
/// <param name="Id">Identifies the purge that raised the number; 0 if the number was adopted from another node.</param>
/// <param name="IsOpen">True until the purge has announced that all owners have removed their records.</param>
internal sealed record PurgeState(ulong Number, ulong Id, bool IsOpen)
{
    /// <summary>
    /// The actors that this purge has pruned from version vectors, by the keys' tokens; null for none. They are removed from every record and
    /// context that arrives until the next purge, because a record read under this purge number may still have them. If a client brings one back
    /// after that, a vector is longer than it need be, and no more.
    /// </summary>
    public ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>>? Pruned { get; init; }

    /// <summary>What stands for the strong keys that were purged. It outlives later purges.</summary>
    public RegisterFloor Floor { get; init; }

    /// <summary>The state of a partition that was never purged.</summary>
    public static PurgeState None { get; } = new(0, 0, false);
}

/// <summary>
/// The purge numbers of the partitions at this node. Each is durable before it is used or announced, and never lowered. File <c>purges</c>, a
/// <see cref="CheckedFile"/> around <c>PurgeNumbers</c>, which the first purge creates.
/// </summary>
/// <remarks>
/// <para>Kept by ranges of tokens: the halves of a split partition have the number of the whole, and a joined partition has the higher of the two.</para>
/// <para>A number and not a time, because a message that waited in a stopped process is as old as the state under which it was read, whatever the
/// clock says.</para>
/// <para>Any thread: readers use one reference, changes take a lock.</para>
/// </remarks>
internal sealed class PurgeTable
{
    /// <summary>The name of the file in the data directory.</summary>
    public const string FileName = "purges";

    private readonly Action<byte[]> _keep;
    private readonly Lock _gate = new();
    private volatile TokenMap<PurgeState> _ranges = TokenMap<PurgeState>.Of(PurgeState.None);

    /// <summary>Starts without purges.</summary>
    /// <param name="keep">Makes the encoded table durable; throws <see cref="IOException"/> if it cannot.</param>
    public PurgeTable(Action<byte[]> keep) => _keep = keep;

    public Func<Token, TokenRange> PartitionAround { get; set; } = _ => TokenRange.All;

    /// <summary>Partitions to be purged ahead of schedule. Not durable: the next write of such a key notes it again.</summary>
    public LongVectors LongVectors { get; } = new();

    /// <summary>A snapshot of all states.</summary>
    public TokenMap<PurgeState> Current => _ranges;

    /// <summary>The encoded table, for a new member.</summary>
    public byte[] Encoded => Encode(_ranges);

    /// <summary>Reads the table of a data directory; throws <see cref="InvalidDataException"/> if it is damaged.</summary>
    public static PurgeTable Open(IFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileName);
        var table = new PurgeTable(bytes => CheckedFile.Write(files, path, bytes));
        if (CheckedFile.Read(files, path) is { } kept) table._ranges = Decode(kept);
        return table;
    }

    /// <summary>What is wrong with the content of the file; null for nothing.</summary>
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

    /// <summary>The purge number of the partition around a token.</summary>
    public ulong NumberOf(Token token) => _ranges.ValueOf(token).Number;

    /// <summary>What the purges of a token's partition have left of its strong keys.</summary>
    public RegisterFloor FloorOf(Token token) => _ranges.ValueOf(token).Floor;

    /// <summary>What the purges of a partition have left of its strong keys.</summary>
    public RegisterFloor FloorOf(TokenRange range) => _ranges.ValuesOf(range).Aggregate(default(RegisterFloor), (floor, state) => floor.Merge(state.Floor));

    /// <summary>The actors that are removed from records and contexts of keys with a token; empty for none.</summary>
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

    /// <summary>Raises a partition's number for a purge; durable when it returns. Does nothing if this purge has raised it already.</summary>
    /// <returns>False if another purge has raised the partition to this number or a higher one.</returns>
    public bool TryRaise(TokenRange range, ulong number, ulong id)
    {
        lock (_gate)
        {
            foreach (var state in _ranges.ValuesOf(range))
            {
                // An adopted number (id 0) is that of a purge under way, which still has to ask this member.
                if (state.Number > number || (state.Number == number && state.Id != id && state.Id != 0)) return false;
            }

            Change(range, state => state.Number == number && state.Id == id ? state : new PurgeState(number, id, IsOpen: true) { Floor = state.Floor });
            return true;
        }
    }

    /// <summary>
    /// Raises the floor of the partition around a token, because a strong key is about to be purged; durable when it returns. In a purge of many keys few of
    /// them raise it.
    /// </summary>
    public void RaiseFloor(Token token, RegisterFloor floor) => RaiseFloor(PartitionAround(token), floor);

    /// <summary>Raises the floor of a partition, for a new owner that takes over the one of an old owner; durable when it returns.</summary>
    public void RaiseFloor(TokenRange range, RegisterFloor floor)
    {
        lock (_gate) Change(range, state => state with { Floor = state.Floor.Merge(floor) });
    }

    /// <summary>True if this purge has raised the partition to this number, and no later one has raised it since.</summary>
    public bool IsOf(TokenRange range, ulong number, ulong id) => _ranges.ValuesOf(range).All(state => state.Number == number && state.Id == id);

    /// <summary>Notes that a purge has ended; false if a later one has begun.</summary>
    public bool Close(TokenRange range, ulong number, ulong id)
    {
        lock (_gate)
        {
            if (_ranges.ValuesOf(range).Any(state => state.Number > number)) return false;
            Change(range, state => state.Number == number
                ? state with { Id = id, IsOpen = false }
                : new PurgeState(number, id, IsOpen: false) { Floor = state.Floor });
            return true;
        }
    }

    /// <summary>Notes the actors that a purge is about to prune. REQUIRES: the partition has this purge's number (<see cref="IsOf"/>).</summary>
    public void NotePruned(TokenRange range, IEnumerable<PrunedKey> keys)
    {
        lock (_gate)
        {
            var noted = ImmutableSortedDictionary.CreateBuilder<ulong, ImmutableArray<VersionActor>>();
            foreach (var key in keys.Where(key => !key.Actors.IsEmpty && range.Contains(new Token(key.Token)))) noted[key.Token] = key.Actors;
            if (noted.Count > 0) Change(range, state => state with { Pruned = noted.ToImmutable().AddRange((state.Pruned ?? ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>>.Empty).Where(known => !noted.ContainsKey(known.Key))) });
        }
    }

    /// <summary>
    /// Adopts a number from another node that refused an older one; durable when it returns. The purge must still ask this member to raise it.
    /// </summary>
    public void Adopt(TokenRange range, ulong number)
    {
        lock (_gate) Change(range, state => state.Number >= number ? state : new PurgeState(number, 0, IsOpen: true) { Floor = state.Floor });
    }

    /// <summary>Adopts a number for the partition around a token, if it is higher.</summary>
    public void Adopt(Token token, ulong number)
    {
        if (number > NumberOf(token)) Adopt(PartitionAround(token), number);
    }

    /// <summary>Adopts the numbers of another member where they are higher: done before this node accepts its first record.</summary>
    public void TakeAll(ReadOnlyMemory<byte> encoded)
    {
        lock (_gate)
        {
            var taken = _ranges;
            foreach (var (range, theirs) in Decode(encoded).Parts)
            {
                taken = taken.With(range, state => (state.Number >= theirs.Number ? state : theirs with { Id = theirs.IsOpen ? 0 : theirs.Id }) with
                {
                    Floor = state.Floor.Merge(theirs.Floor),
                });
            }

            Keep(taken);
        }
    }

    private void Change(TokenRange range, Func<PurgeState, PurgeState> change) => Keep(_ranges.With(range, change));

    private void Keep(TokenMap<PurgeState> changed)
    {
        if (changed.Parts.SequenceEqual(_ranges.Parts)) return;
        _keep(Encode(changed));
        _ranges = changed;
    }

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
            Pruned = { (part.Value.Pruned ?? ImmutableSortedDictionary<ulong, ImmutableArray<VersionActor>>.Empty).Select(key => PurgeCodec.ToWire(new PrunedKey(key.Key, 0, key.Value))) },
        }));
        return wire.ToByteArray();
    }

    private static PurgeState FromWire(Wire.PurgeRange range) => new(range.Number, range.Id, range.IsOpen)
    {
        Pruned = range.Pruned.Count == 0
            ? null
            : range.Pruned.Select(PurgeCodec.FromWire).ToImmutableSortedDictionary(key => key.Token, key => key.Actors),
        Floor = PurgeCodec.FromWire(range.Floor),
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
