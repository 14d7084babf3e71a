using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An inclusive range of tokens: one or more adjacent partitions.</summary>
/// <param name="First">The lowest token.</param>
/// <param name="Last">The highest token.</param>
internal readonly record struct TokenRange(Token First, Token Last)
{
    public static TokenRange All { get; } = new(new Token(0), new Token(ulong.MaxValue));

    /// <summary>
    /// Converts a partition's range of Merkle leaves to tokens. The result is meaningful only if the range is a partition. That is not
    /// asserted, because ranges can come from peers.
    /// </summary>
    public static TokenRange Of(RepairRange range)
    {
        var shape = new LeafShape((int)range.LeafBits);
        return new TokenRange(
            shape.StartOf((int)range.FromLeaf)!.Value,
            new Token(shape.StartOf((int)range.UntilLeaf) is { } end ? end.Value - 1 : ulong.MaxValue));
    }

    public bool Contains(Token token) => token >= First && token <= Last;

    public bool Overlaps(TokenRange other) => First <= other.Last && other.First <= Last;
}
