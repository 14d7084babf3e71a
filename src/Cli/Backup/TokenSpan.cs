namespace AkkaKv.Cli;

/// <summary>An inclusive range of tokens.</summary>
internal readonly record struct TokenSpan(ulong First, ulong Last)
{
    /// <summary>Parts begin at multiples of 2^48, because a node must read a Merkle tree leaf that two requests share.</summary>
    private const int AlignmentBits = 48;

    public static TokenSpan All => new(0, ulong.MaxValue);

    public bool Contains(ulong token) => First <= token && token <= Last;

    /// <summary>The part of the span that lies before a token in it, from 0 to 1.</summary>
    public double FractionAt(ulong token) => (double)(token - First) / (Last - First);

    public bool Overlaps(ulong first, ulong last) => first <= Last && First <= last;

    /// <summary>Splits an aligned span into that many parts of about equal size, or into fewer if it is too narrow.</summary>
    public List<TokenSpan> Split(int parts)
    {
        var units = ((Last - First) >> AlignmentBits) + 1;
        var origin = First;
        List<ulong> starts =
            [.. Enumerable.Range(0, parts).Select(part => origin + ((units * (uint)part / (uint)parts) << AlignmentBits)).Distinct()];
        return [.. starts.Zip([.. starts.Skip(1).Select(next => next - 1), Last], (first, last) => new TokenSpan(first, last))];
    }
}
