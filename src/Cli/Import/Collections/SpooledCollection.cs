using System.Globalization;
using System.Text;
using AkkaKv.Node;
using Element = System.ReadOnlyMemory<byte>[];

namespace AkkaKv.Cli;

/// <summary>Holds the elements of a set, sorted set or hash, and divides them into parts in the order of the stored tree.</summary>
/// <remarks>
/// In any other order, each element would rewrite a page. A sorted set has two orders, so its members are sent twice: by hash to preload
/// its index, and by score to add them. The fields of a hash carry their positions in the source, which become their insertion order.
/// </remarks>
internal sealed class SpooledCollection(CollectionType type) : IDisposable
{
    /// <summary>In the order by score, a node reads a page of the index for each member. A part's pages must fit in memory.</summary>
    private const int MembersByScore = 1024;

    private readonly ElementSpool _spool = new(directory: null);
    private readonly List<long> _batches = [];
    private long _count;

    private IEnumerable<Element> Elements => _batches.SelectMany(_spool.Read);

    public static bool Supports(CollectionType type) => type is CollectionType.Set or CollectionType.SortedSet or CollectionType.Hash;

    /// <exception cref="FormatException">An element is invalid.</exception>
    public void Add(CollectionPart part)
    {
        var width = type == CollectionType.Set ? 1 : 2;
        if (part.Elements.Any(element => element.Length != width))
            throw new FormatException($"each element of a {type.Name()} must have {(width == 1 ? "one string" : "two strings")}");
        if (type == CollectionType.SortedSet && part.Elements.Any(element => double.IsNaN(ScoreOf(element))))
            throw new FormatException("a score must be a decimal number, Infinity or -Infinity");
        _batches.Add(_spool.Add(part.Elements));
        _count += part.Elements.Count;
    }

    public IEnumerable<CollectionPart> InTreeOrder() => type == CollectionType.SortedSet && _count > CollectionPart.MaximumSortedElements
        ? InTwoPasses()
        : CollectionPart.Split(0, DistinctByHash(), hasMore: false, CollectionPart.MaximumSortedElements);

    public void Dispose() => _spool.Dispose();

    private static double ScoreOf(Element member) =>
        double.TryParse(member[1].Span, NumberStyles.Float, CultureInfo.InvariantCulture, out var score) ? score : double.NaN;

    private static Element WithPosition(Element field, int position) =>
        [.. field, Encoding.UTF8.GetBytes(position.ToString(CultureInfo.InvariantCulture))];

    private IEnumerable<CollectionPart> InTwoPasses()
    {
        using var byScore = new ElementSorter(ScoreOf);
        var added = 0;
        foreach (var part in CollectionPart.Split(0, DistinctByHash(), hasMore: true, CollectionPart.MaximumSortedElements))
        {
            var members = part.Elements;
            if (added == 0)
            {
                // An empty sorted set cannot exist, so one member creates the key.
                yield return part with { Elements = [members[0]] };
                added = 1;
                members = [.. members.Skip(1)];
            }

            foreach (var member in members) byScore.Add(member);
            if (members.Count > 0) yield return new CollectionPart(added, members) { HasMore = true, IsPreload = true };
        }

        foreach (var part in CollectionPart.Split(added, byScore.Read(), hasMore: false, MembersByScore)) yield return part;
    }

    /// <summary>A scan can return a member twice. It then has its last value or score, and its first position.</summary>
    private IEnumerable<Element> DistinctByHash()
    {
        using var byHash = new ElementSorter(element => MemberHash.Of(element[0].Span));
        foreach (var element in type == CollectionType.Hash ? Elements.Select(WithPosition) : Elements) byHash.Add(element);
        Element? previous = null;
        foreach (var element in byHash.Read())
        {
            if (previous is not null && !previous[0].Span.SequenceEqual(element[0].Span)) yield return previous;
            else if (previous is [_, _, var position]) element[2] = position;
            previous = element;
        }

        if (previous is not null) yield return previous;
    }
}
