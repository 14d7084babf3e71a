using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts collections to and from elements that do not depend on the tree, for summaries, exports and imports. Pure.</summary>
internal static class CollectionElements
{
    public const string MissingPart =
        "An earlier part of the collection is missing, or a client has changed it. Import it again from its first part.";

    private const int SummaryElements = 10;
    private const int SummaryStrings = 22;
    private const int SummaryStringBytes = 200;

    /// <summary>What a client outside the Redis protocol reads: a hash as JSON if it fits in a value, and otherwise a summary.</summary>
    public static StoredValue Present(StoredCollection collection, int valueBytesLimit)
    {
        var (type, count) = (collection.Type, Math.Min(collection.Count, SummaryElements));
        if (type == CollectionType.Hash && new PagedHash(collection).ToJson(valueBytesLimit) is { } hash)
            return new StoredValue(hash, HashValue.ContentType);
        var first = type switch
        {
            CollectionType.SortedSet => new SortedSetTree(collection).Range(0, count).Select(ElementOf),
            CollectionType.Stream => collection.Tree.Range(0, count).Select(entry => StreamElements.Of(entry)![1..]),
            CollectionType.List => collection.Tree.Range(0, count).Select(entry => ElementOf(type, entry)),
            _ => collection.Tree.Range(0, count).Select(entry => ElementOf(type, MemberIndex.Decode(entry))),
        };
        var summary = CollectionPart.Encode(json =>
        {
            json.WriteString("type", type.Name());
            json.WriteNumber("size", collection.Count);
            json.WriteNumber("bytes", collection.Tree.Root.Measure().Bytes);
        }, "first", first.Select(element => element.Take(SummaryStrings).Select(Shorten).ToArray()));
        return new StoredValue(summary, type.ContentType(CollectionForm.Summary));
    }

    /// <summary>True if a cursor is a position, and so is valid only while the collection is unchanged.</summary>
    public static bool HasPositions(CollectionType type) => type is CollectionType.List or CollectionType.Stream;

    /// <summary>Reads about this many bytes from a cursor on. The first cursor and the one after the end are 0.</summary>
    /// <remarks>A hash field has its sequence number as a third string, which <see cref="WithoutFieldOrder"/> removes.</remarks>
    public static (List<ReadOnlyMemory<byte>[]> Elements, ulong Next) Read(StoredCollection collection, ulong cursor, int bytes)
    {
        var (type, tree) = (collection.Type, collection.Tree);
        if (!HasPositions(type))
        {
            var (members, next) = new MemberIndex(collection).Scan(cursor, long.MaxValue, bytes);
            if (type == CollectionType.SortedSet) members = new SortedSetTree(collection).WithoutStale(members);
            return (members.ConvertAll(member => type == CollectionType.Hash ? NumberedFieldOf(member) : ElementOf(type, member)), next);
        }

        var start = (long)Math.Min(cursor, (ulong)tree.Count);
        var end = tree.EndWithin(start, bytes);
        var elements = ElementsOf(type, tree.Range(start, end - start));
        if (end < tree.Count) return (elements, (ulong)end);
        elements.AddRange(TrailerOf(collection));
        return (elements, 0);
    }

    public static List<ReadOnlyMemory<byte>[]> WithoutFieldOrder(CollectionType type, List<ReadOnlyMemory<byte>[]> elements) =>
        type == CollectionType.Hash ? elements.ConvertAll(field => field[..2]) : elements;

    /// <summary>Reads about this many bytes from the leaves of a list or stream whose checksums are not among the known ones.</summary>
    public static CollectionDelta ReadDelta(StoredCollection collection, IReadOnlySet<ulong> known, int bytes)
    {
        Invariant.Assert(HasPositions(collection.Type));
        var all = collection.Leaves.List();
        var sent = new List<TreeChild>();
        var sentBytes = 0L;
        var missingBytes = 0L;
        foreach (var leaf in all.Where(leaf => !known.Contains(leaf.Link.Checksum)).DistinctBy(leaf => leaf.Link.Checksum))
        {
            if (sentBytes >= bytes)
            {
                missingBytes += leaf.Link.Bytes;
                continue;
            }

            sent.Add(leaf);
            sentBytes += leaf.Link.Bytes;
        }

        var leaves = sent.Zip(collection.Leaves.Read(sent), (leaf, page) =>
            new CollectionLeaf(leaf.Link.Checksum, ElementsOf(collection.Type, page.Entries(0, page.Count))));
        var order = missingBytes == 0 ? all.ConvertAll(leaf => leaf.Link.Checksum) : null;
        return new CollectionDelta([.. leaves], missingBytes, order, TrailerOf(collection));
    }

    /// <summary>Adds the elements of a part. Adding them again changes nothing.</summary>
    public static void Add(StoredCollection collection, CollectionPart part)
    {
        var (type, elements, members) = (collection.Type, part.Elements, new MemberIndex(collection));
        var width = type is CollectionType.List or CollectionType.Set ? 1 : 2;
        if (type != CollectionType.Stream && elements.Any(element => element.Length != width && !HasSequence(type, element)))
            throw new CollectionException($"Each element of a {type.Name()} must have {(width == 1 ? "one string" : "two strings")}.");
        if (CountElements(collection) < part.Offset) throw new CollectionException(MissingPart);
        var canPreload = type == CollectionType.SortedSet && collection.Tree.IsBuffered;
        if (elements.Count == 0 || (part.IsPreload && !canPreload)) return;
        if (!HasPositions(type)) members.Prefetch(elements.Select(element => element[0]));
        switch (type)
        {
            case CollectionType.List:
                Append(collection, part);
                break;
            case CollectionType.Set:
                foreach (var element in elements) members.Add(element[0]);
                break;
            case CollectionType.Hash:
                foreach (var element in elements) SetField(new PagedHash(collection), element);
                break;
            case CollectionType.SortedSet:
                AddScored(new SortedSetTree(collection), part);
                break;
            default:
                StreamElements.Add(new StreamTree(collection), part);
                break;
        }
    }

    private static bool HasSequence(CollectionType type, ReadOnlyMemory<byte>[] element) =>
        type == CollectionType.Hash && element.Length == 3;

    private static void SetField(PagedHash hash, ReadOnlyMemory<byte>[] element)
    {
        if (!HasSequence(CollectionType.Hash, element))
            hash.Set(element[0], element[1]);
        else if (uint.TryParse(element[2].Span, NumberStyles.None, CultureInfo.InvariantCulture, out var sequence))
            hash.SetAt(new HashField(element[0], element[1]), sequence);
        else
            throw new CollectionException($"The position of a field must be a number from 0 to {uint.MaxValue}.");
    }

    private static void AddScored(SortedSetTree set, CollectionPart part)
    {
        var members = part.Elements.Select(ScoredMemberOf).ToList();
        if (part.IsPreload)
        {
            set.Preload(members);
            return;
        }

        if (!set.Collection.Tree.IsBuffered) set.Prefetch(members.Select(member => member.Member), members);
        foreach (var member in members) set.Set(member, set.ScoreOf(member.Member));
    }

    private static long CountElements(StoredCollection collection) => collection.Type == CollectionType.Stream
        ? new TreeSection(collection.Tree, StreamSection.ConsumerPending).Start
        : collection.Count;

    private static void Append(StoredCollection list, CollectionPart part)
    {
        var values = part.Elements.Select(element => element[0]).ToList();
        values.ForEach(value => list.CheckElementSize(value.Length));
        if (list.Count == part.Offset)
            list.Tree.Insert(part.Offset, values.Select(value => new TreeEntry(default, value)));
        else if (!list.Tree.Range(part.Offset, values.Count).Select(entry => entry.Value).SequenceEqual(values, KeyComparer.Instance))
            throw new CollectionException(MissingPart);
    }

    /// <summary>Converts the entries of a list or stream.</summary>
    private static List<ReadOnlyMemory<byte>[]> ElementsOf(CollectionType type, IEnumerable<TreeEntry> entries) =>
        type == CollectionType.List
            ? [.. entries.Select(entry => ElementOf(type, entry))]
            : [.. entries.Select(StreamElements.Of).OfType<ReadOnlyMemory<byte>[]>()];

    private static List<ReadOnlyMemory<byte>[]> TrailerOf(StoredCollection collection) =>
        collection.Type == CollectionType.Stream ? [StreamElements.Of(new StreamTree(collection).State)] : [];

    private static ReadOnlyMemory<byte>[] NumberedFieldOf(TreeEntry member)
    {
        var sequence = PagedHash.SequenceOf(member).ToString(CultureInfo.InvariantCulture);
        return [.. ElementOf(CollectionType.Hash, member), Encoding.UTF8.GetBytes(sequence)];
    }

    private static ReadOnlyMemory<byte>[] ElementOf(CollectionType type, TreeEntry entry) => type switch
    {
        CollectionType.List => [entry.Value],
        CollectionType.Set => [entry.Key],
        CollectionType.Hash => [entry.Key, PagedHash.Decode(entry).Value],
        _ => ElementOf(SortedSetTree.Decode(entry)),
    };

    private static ReadOnlyMemory<byte>[] ElementOf(ScoredMember member) =>
        [member.Member, Encoding.UTF8.GetBytes(member.Score.ToString(CultureInfo.InvariantCulture))];

    private static ScoredMember ScoredMemberOf(ReadOnlyMemory<byte>[] element) =>
        double.TryParse(element[1].Span, NumberStyles.Float, CultureInfo.InvariantCulture, out var score) && !double.IsNaN(score)
            ? new ScoredMember(element[0], score)
            : throw new CollectionException("A score must be a decimal number, Infinity or -Infinity.");

    /// <summary>Cuts a long string between two UTF-8 characters.</summary>
    private static ReadOnlyMemory<byte> Shorten(ReadOnlyMemory<byte> text)
    {
        if (text.Length <= SummaryStringBytes) return text;
        var end = Math.Max(0, text.Span[..SummaryStringBytes].LastIndexOfAnyExceptInRange((byte)0x80, (byte)0xbf));
        return (byte[])[.. text.Span[..end], .. "..."u8];
    }
}
