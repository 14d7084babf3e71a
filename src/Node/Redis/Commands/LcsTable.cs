namespace AkkaKv.Node;

/// <summary>
/// The dynamic programming table of <see cref="Lcs"/>. Cell (i, j) is the length of the result for the first i bytes of the left string
/// and the first j bytes of the right one.
/// </summary>
/// <remarks>
/// A cell exceeds its left neighbor by 0 or 1, so it is stored as one bit, and the bit-parallel LCS algorithm computes 64 cells with one
/// addition. <c>LCS</c> runs on the event loop, where computing the cells one by one would take too long.
/// </remarks>
internal sealed class LcsTable
{
    private const int WordBits = 64;

    private readonly int _rowWords;

    /// <summary>The rows from 1 on. Bit j - 1 of a row is clear if cell j exceeds cell j - 1.</summary>
    private readonly ulong[] _words;

    public LcsTable(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        _rowWords = (right.Length + WordBits - 1) / WordBits;
        _words = new ulong[left.Length * _rowWords];

        // For each byte of the left string, a bit mask of its positions in the right one.
        var positions = new ulong[]?[byte.MaxValue + 1];
        foreach (var value in left) positions[value] ??= new ulong[_rowWords];
        for (var j = 0; j < right.Length; j++) positions[right[j]]?[j / WordBits] |= 1UL << j;

        var index = 0;
        foreach (var value in left)
        {
            var carry = 0UL;
            foreach (var equal in positions[value]!)
            {
                var above = index < _rowWords ? ulong.MaxValue : _words[index - _rowWords];
                var sum = above + (above & equal) + carry;
                carry = sum < above || (sum == above && carry == 1) ? 1UL : 0;
                _words[index++] = sum | (above & ~equal);
            }
        }
    }

    /// <summary>True if cell (i, j) exceeds cell (i, j - 1). Both indexes start at 1.</summary>
    public bool GrowsAt(int i, int j) => (_words[((i - 1) * _rowWords) + ((j - 1) / WordBits)] & (1UL << (j - 1))) == 0;
}
