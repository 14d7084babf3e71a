using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Maps every token to a value, stored as ranges of tokens with equal values. Immutable. A look-up is a binary search without allocations.
/// </summary>
/// <remarks>
/// State that belongs to partitions is kept in such maps. When a partition is split, both halves keep its value. When two partitions are
/// joined, each token keeps the value that it had.
/// </remarks>
internal sealed class TokenMap<T>
    where T : notnull, IEquatable<T>
{
    /// <summary>The first token of each range, ascending; the first is 0. A range ends where the next one begins.</summary>
    private readonly ulong[] _starts;
    private readonly T[] _values;

    private TokenMap(ulong[] starts, T[] values) => (_starts, _values) = (starts, values);

    /// <summary>The number of ranges.</summary>
    public int Count => _starts.Length;

    /// <summary>The ranges and their values, in ascending order. Adjacent ranges have different values.</summary>
    public IEnumerable<(TokenRange Range, T Value)> Parts =>
        _starts.Select((start, i) => (new TokenRange(new Token(start), new Token(LastOf(i))), _values[i]));

    /// <summary>Creates a map with one value for all tokens.</summary>
    public static TokenMap<T> Of(T value) => new([0], [value]);

    /// <summary>
    /// Creates a map from the first token and the value of each range. Throws <see cref="InvalidDataException"/> unless the first range
    /// begins at 0 and the ranges ascend.
    /// </summary>
    public static TokenMap<T> Of(IReadOnlyList<(ulong From, T Value)> parts)
    {
        if (parts.Count == 0 || parts[0].From != 0) throw new InvalidDataException("the first of the ranges does not begin at 0");
        var (starts, values) = (new List<ulong>(parts.Count), new List<T>(parts.Count));
        foreach (var (from, value) in parts)
        {
            if (starts.Count > 0 && from <= starts[^1]) throw new InvalidDataException("the ranges do not ascend");
            if (values.Count > 0 && values[^1].Equals(value)) continue;
            starts.Add(from);
            values.Add(value);
        }

        return new TokenMap<T>([.. starts], [.. values]);
    }

    public T ValueOf(Token token) => _starts.Length == 1 ? _values[0] : _values[PlaceOf(token)];

    /// <summary>The values of the ranges that overlap a range of tokens.</summary>
    public IEnumerable<T> ValuesOf(TokenRange range)
    {
        for (var place = PlaceOf(range.First); place < _starts.Length && _starts[place] <= range.Last.Value; place++) yield return _values[place];
    }

    /// <summary>Returns a map in which the values of all tokens of a range are changed.</summary>
    public TokenMap<T> With(TokenRange range, Func<T, T> change)
    {
        var parts = new List<(ulong From, T Value)>(_starts.Length + 2);
        for (var i = 0; i < _starts.Length; i++)
        {
            var last = LastOf(i);
            if (last < range.First.Value || _starts[i] > range.Last.Value)
            {
                parts.Add((_starts[i], _values[i]));
                continue;
            }

            if (_starts[i] < range.First.Value) parts.Add((_starts[i], _values[i]));
            parts.Add((Math.Max(_starts[i], range.First.Value), change(_values[i])));
            if (last > range.Last.Value) parts.Add((range.Last.Value + 1, _values[i]));
        }

        return Of(parts);
    }

    private int PlaceOf(Token token)
    {
        var place = Array.BinarySearch(_starts, token.Value);
        return place >= 0 ? place : ~place - 1;
    }

    private ulong LastOf(int place) => place + 1 < _starts.Length ? _starts[place + 1] - 1 : ulong.MaxValue;
}
