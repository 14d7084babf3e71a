using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// An immutable map from every token to a value, stored as ranges with equal values. A lookup is an allocation-free binary search.
/// </summary>
/// <remarks>
/// Per-partition state is kept in these maps. When a partition is split, both halves keep its value. When two partitions are merged, each
/// token keeps its previous value.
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
        if (parts.Count == 0 || parts[0].From != 0) throw new InvalidDataException("the first token range does not start at 0");
        var (starts, values) = (new List<ulong>(parts.Count), new List<T>(parts.Count));
        foreach (var (from, value) in parts)
        {
            if (starts.Count > 0 && from <= starts[^1]) throw new InvalidDataException("the token ranges are not in ascending order");
            if (values.Count > 0 && values[^1].Equals(value)) continue;
            starts.Add(from);
            values.Add(value);
        }

        return new TokenMap<T>([.. starts], [.. values]);
    }

    public T ValueOf(Token token) => _starts.Length == 1 ? _values[0] : _values[IndexOf(token)];

    /// <summary>The values of the ranges that overlap a range of tokens.</summary>
    public IEnumerable<T> ValuesOf(TokenRange range)
    {
        for (var index = IndexOf(range.First); index < _starts.Length && _starts[index] <= range.Last.Value; index++)
            yield return _values[index];
    }

    /// <summary>Returns a copy with <paramref name="change"/> applied to the value of every token in the range.</summary>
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

    private int IndexOf(Token token)
    {
        var index = Array.BinarySearch(_starts, token.Value);
        return index >= 0 ? index : ~index - 1;
    }

    private ulong LastOf(int index) => index + 1 < _starts.Length ? _starts[index + 1] - 1 : ulong.MaxValue;
}
