using System.Buffers.Binary;
using static AkkaKv.Storage.SkipListNode;

namespace AkkaKv.Storage;

/// <summary>
/// Searches a <see cref="SkipList"/> for several keys at once. A search in a large list is dominated by CPU cache misses, so the searches
/// take turns: while one search's next node is being prefetched, the others proceed.
/// </summary>
internal static unsafe class InterleavedSearch
{
    /// <summary>The number of concurrent searches, roughly the number of cache misses that a core can have outstanding.</summary>
    public const int Width = 8;

    /// <summary>Finds the node that <see cref="SkipList.FindAtOrAfter"/> would return for each selected key.</summary>
    /// <param name="list">The list to search.</param>
    /// <param name="keys">The keys, in any order.</param>
    /// <param name="indexes">The indexes of the keys to find, at most <see cref="Width"/>.</param>
    /// <param name="sequence">Newer rows are skipped.</param>
    /// <param name="nodes">Receives one node per index, or 0 if there is none.</param>
    public static void FindAtOrAfter(
        SkipList list, ReadOnlySpan<ReadOnlyMemory<byte>> keys, ReadOnlySpan<int> indexes, ulong sequence, Span<nint> nodes)
    {
        var height = list.Height;
        var descents = stackalloc Descent[Width];
        for (var i = 0; i < indexes.Length; i++)
            descents[i] = new Descent(list.Head, height, keys[indexes[i]].Span);

        for (var isSearching = true; isSearching;)
        {
            isSearching = false;
            for (var i = 0; i < indexes.Length; i++)
                isSearching |= descents[i].Step(keys[indexes[i]], sequence);
        }

        for (var i = 0; i < indexes.Length; i++)
            nodes[i] = (nint)descents[i].Found;
    }

    /// <summary>The state of one search. It lives on the stack and caches the first word of its key.</summary>
    private struct Descent
    {
        private readonly ulong _firstWord;
        private readonly bool _hasFirstWord;
        private byte* _node;
        private byte* _next;
        private byte* _upperBound;
        private int _level;

        public Descent(byte* head, int height, ReadOnlySpan<byte> key)
        {
            _hasFirstWord = key.Length >= sizeof(ulong);
            _firstWord = _hasFirstWord ? BinaryPrimitives.ReadUInt64BigEndian(key) : 0;
            _node = head;
            _next = null;
            _upperBound = null;
            _level = height;
            Descend();
        }

        /// <summary>The first node that is not before the key. Valid once <see cref="Step"/> has returned false.</summary>
        public readonly byte* Found => _upperBound;

        /// <summary>Moves one step right or down. Returns false once the position is found.</summary>
        public bool Step(ReadOnlyMemory<byte> key, ulong sequence)
        {
            if (_level < 0)
                return false;

            if (_next != null && IsNextBefore(key, sequence))
            {
                _node = _next;
                SetNext(Next(_node, _level));
                if (_next != _upperBound)
                    return true;
            }

            _upperBound = _next;
            Descend();
            return _level >= 0;
        }

        /// <summary>Keys that start with a hash usually differ in their first word, so the rest is rarely read.</summary>
        private readonly bool IsNextBefore(ReadOnlyMemory<byte> key, ulong sequence)
        {
            if (_hasFirstWord && *(int*)(_next + 8) >= sizeof(ulong))
            {
                var word = Ordered(*(ulong*)(_next + HeaderBytes));
                if (word != _firstWord)
                    return word < _firstWord;
            }

            return IsBefore(_next, key.Span, sequence);
        }

        private void Descend()
        {
            while (--_level >= 0)
            {
                SetNext(Next(_node, _level));
                if (_next != _upperBound)
                    return;
            }
        }

        private void SetNext(byte* next)
        {
            _next = next;
            Prefetch(next);
        }
    }
}
