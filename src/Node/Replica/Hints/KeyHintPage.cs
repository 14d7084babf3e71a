using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A sorted array of neighboring hints in <see cref="KeyHints"/>. Not thread-safe.</summary>
/// <remarks>
/// The array is outside the managed heap: it is resized often, and would otherwise leave garbage of several times its size. An empty page
/// holds no such memory.
/// </remarks>
internal sealed unsafe class KeyHintPage
{
    private const int LimitHints = 1024;
    private const int GrowthHints = 32;

    /// <summary>This object, its place in a list, and the allocator's header.</summary>
    private const int OverheadBytes = 96;

    private Entry* _entries;
    private int _capacity;

    ~KeyHintPage() => NativeMemory.Free(_entries);

    public int Count { get; private set; }

    public bool IsFull => Count == LimitHints;

    /// <summary>The sum of <see cref="KeyHint.Bytes"/>.</summary>
    public long Bytes { get; private set; }

    public long MemoryBytes => Count == 0 ? 0 : OverheadBytes + ((long)_capacity * sizeof(Entry));

    public long OldestAt { get; private set; } = long.MaxValue;

    public Token First { get; private set; }

    public Token Last { get; private set; }

    private Span<Entry> Entries => new(_entries, Count);

    public Token TokenAt(int index) => new(Entries[index].Token);

    /// <summary>The number of hints with a lower token.</summary>
    public int CountBefore(Token token)
    {
        var entries = Entries;
        var (low, high) = (0, entries.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (entries[middle].Token < token.Value) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    public KeyHint? Find(Token token)
    {
        var index = CountBefore(token);
        if (index == Count || TokenAt(index) != token) return null;
        var entry = Entries[index];
        return new KeyHint(entry.Hash, entry.At, entry.Bytes);
    }

    /// <summary>Adds a hint, or replaces one but keeps its creation time. The page must not be full.</summary>
    public void Put(Token token, KeyHint hint)
    {
        Invariant.Assert(!IsFull);
        var index = CountBefore(token);
        if (index < Count && TokenAt(index) == token)
        {
            ref var entry = ref Entries[index];
            Bytes += hint.Bytes - entry.Bytes;
            entry = entry with { Hash = hint.Hash, Bytes = hint.Bytes };
            return;
        }

        Resize(Count + 1);
        Entries[index..^1].CopyTo(Entries[(index + 1)..]);
        Entries[index] = new Entry(token.Value, hint.Hash, hint.At, hint.Bytes);
        Bytes += hint.Bytes;
        OldestAt = Math.Min(OldestAt, hint.At);
        UpdateBounds();
    }

    /// <summary>Removes the hints in an inclusive range.</summary>
    public void Remove(Token first, Token last)
    {
        if (first <= First && last >= Last)
        {
            Resize(0);
            Summarize();
            return;
        }

        var from = CountBefore(first);
        var until = last >= Last ? Count : CountBefore(new Token(last.Value + 1));
        var removesOldest = false;
        foreach (var entry in Entries[from..until])
        {
            Bytes -= entry.Bytes;
            removesOldest |= entry.At == OldestAt;
        }

        Entries[until..].CopyTo(Entries[from..]);
        Resize(Count - (until - from));
        if (removesOldest) Summarize();
        else UpdateBounds();
    }

    /// <summary>Moves the upper half of the hints to a new page.</summary>
    public KeyHintPage Split()
    {
        var kept = Count / 2;
        var upper = new KeyHintPage();
        upper.Resize(Count - kept);
        Entries[kept..].CopyTo(upper.Entries);
        upper.Summarize();
        Resize(kept);
        Summarize();
        return upper;
    }

    private void Resize(int count)
    {
        var capacity = (count + GrowthHints - 1) / GrowthHints * GrowthHints;
        if (capacity == 0)
        {
            NativeMemory.Free(_entries);
            _entries = null;
        }
        else if (capacity != _capacity)
        {
            _entries = (Entry*)NativeMemory.Realloc(_entries, (nuint)(capacity * sizeof(Entry)));
        }

        _capacity = capacity;
        Count = count;
    }

    private void Summarize()
    {
        Bytes = 0;
        OldestAt = long.MaxValue;
        foreach (var entry in Entries)
        {
            Bytes += entry.Bytes;
            OldestAt = Math.Min(OldestAt, entry.At);
        }

        UpdateBounds();
    }

    private void UpdateBounds()
    {
        if (Count == 0) return;
        First = TokenAt(0);
        Last = TokenAt(Count - 1);
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Entry(ulong Token, ulong Hash, long At, int Bytes);
}
