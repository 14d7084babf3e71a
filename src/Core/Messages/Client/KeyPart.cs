namespace AkkaKv.Protocol;

/// <summary>One of several equal ranges of tokens. The default is the whole token space.</summary>
/// <param name="Index">The range, from 0.</param>
/// <param name="Count">The number of ranges; 0 for one.</param>
internal readonly record struct KeyPart(int Index, int Count)
{
    public const int MaximumCount = 256;

    public bool IsWhole => Count == 0;

    public bool IsValid => Count is >= 0 and <= MaximumCount && Index >= 0 && Index < Math.Max(Count, 1);

    public bool Contains(ReadOnlySpan<byte> key) => IsWhole || (int)(((Token.Of(key).Value >> 32) * (ulong)Count) >> 32) == Index;
}
