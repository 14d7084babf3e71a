using System.Runtime.InteropServices;

namespace AkkaKv.Node;

/// <summary>A sum over sampled rows, or an estimate from one.</summary>
/// <param name="Rows">How many rows were read. It is never scaled.</param>
/// <param name="Keys">The keys that have a value.</param>
/// <param name="Bytes">The size of the rows.</param>
/// <param name="Squares">The sum of the squared sizes; in an estimate, the variance of <paramref name="Bytes"/>.</param>
/// <param name="Collections">The collections whose pages were read. It is never scaled.</param>
internal readonly record struct RowSum(long Rows, double Keys, double Bytes, double Squares, long Collections = 0)
{
    public static RowSum Of(double bytes, bool isKey) => new(1, isKey ? 1 : 0, bytes, bytes * bytes);

    public static RowSum operator +(RowSum left, RowSum right) => new(
        left.Rows + right.Rows, left.Keys + right.Keys, left.Bytes + right.Bytes, left.Squares + right.Squares,
        left.Collections + right.Collections);

    /// <summary>The Horvitz-Thompson estimate, if each row was sampled with this probability.</summary>
    public RowSum Estimate(double share) => new(Rows, Keys / share, Bytes / share, Squares * (1 - share) / (share * share), Collections);
}

/// <summary>The rows of one child of a prefix. The name does not include the prefix.</summary>
internal sealed record ChildSum(byte[] Name, RowSum Sum);

/// <summary>Sums rows by the child of a prefix that they belong to, in bounded memory. Not thread-safe.</summary>
/// <remarks>A child ends after its first delimiter, or else is a whole key. When the table is full, it drops its smaller half.</remarks>
internal sealed class PrefixTally(byte[] prefix, byte[] delimiters)
{
    private const int Capacity = 8_192;

    private readonly Dictionary<byte[], RowSum> _children = new(new NameComparer());

    /// <summary>Includes the children that were dropped.</summary>
    public RowSum Total { get; private set; }

    public bool Covers(ReadOnlySpan<byte> key) => key.StartsWith(prefix);

    /// <summary>Ignores a key outside the prefix.</summary>
    public void Add(ReadOnlySpan<byte> key, RowSum rows)
    {
        if (!Covers(key)) return;
        Total += rows;
        if (_children.Count == Capacity) DropSmallerHalf();
        var rest = key[prefix.Length..];
        var end = rest.IndexOfAny(delimiters);
        var children = _children.GetAlternateLookup<ReadOnlySpan<byte>>();
        CollectionsMarshal.GetValueRefOrAddDefault(children, end < 0 ? rest : rest[..(end + 1)], out _) += rows;
    }

    public IEnumerable<ChildSum> Largest(int count) =>
        _children.OrderByDescending(child => child.Value.Bytes).Take(count).Select(child => new ChildSum(child.Key, child.Value));

    private void DropSmallerHalf()
    {
        var median = _children.Values.Select(sum => sum.Bytes).Order().ElementAt(Capacity / 2);
        foreach (var (name, sum) in _children)
        {
            if (sum.Bytes <= median && _children.Count > Capacity / 2) _children.Remove(name);
        }
    }

    private sealed class NameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = default(HashCode);
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }
    }
}
