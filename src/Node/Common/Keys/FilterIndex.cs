using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Maps filters to values, and finds those that match a key with one hash lookup per distinct prefix length. Not thread-safe.
/// </summary>
internal sealed class FilterIndex<T>
    where T : class
{
    private readonly Dictionary<KeyFilter, T> _values = [];

    /// <summary>The number of prefixes of each length.</summary>
    private readonly SortedList<int, int> _prefixLengths = [];

    public int Count => _values.Count;

    public Dictionary<KeyFilter, T>.ValueCollection Values => _values.Values;

    public T? Find(KeyFilter filter) => _values.GetValueOrDefault(filter);

    public void Add(KeyFilter filter, T value)
    {
        _values.Add(filter, value);
        if (filter.IsPrefix) _prefixLengths[filter.Key.Length] = _prefixLengths.GetValueOrDefault(filter.Key.Length) + 1;
    }

    public void Remove(KeyFilter filter)
    {
        if (_values.Remove(filter) && filter.IsPrefix && --_prefixLengths[filter.Key.Length] == 0) _prefixLengths.Remove(filter.Key.Length);
    }

    /// <summary>Replaces the contents of a list with the values whose filters match a key, and returns the list.</summary>
    public List<T> Match(ReadOnlyMemory<byte> key, List<T> matches)
    {
        matches.Clear();
        if (Find(new KeyFilter(key, IsPrefix: false)) is { } exact) matches.Add(exact);
        for (var i = 0; i < _prefixLengths.Count && _prefixLengths.GetKeyAtIndex(i) <= key.Length; i++)
        {
            if (Find(new KeyFilter(key[.._prefixLengths.GetKeyAtIndex(i)], IsPrefix: true)) is { } prefix) matches.Add(prefix);
        }

        return matches;
    }
}
