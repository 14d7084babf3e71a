namespace AkkaKv.Node;

/// <summary>The operators of <c>BITOP</c>.</summary>
internal enum BitOperator
{
    And,
    Or,
    Xor,
    Not,

    /// <summary>The bits of the first source that no other source has.</summary>
    Diff,

    /// <summary>The bits of the other sources that the first one lacks.</summary>
    Diff1,

    /// <summary>The bits of the first source that another source also has.</summary>
    AndOr,

    /// <summary>The bits that exactly one source has.</summary>
    One,
}

/// <summary>Computes the result of <c>BITOP</c>.</summary>
internal static class BitOperation
{
    /// <summary>Parses the operator and checks the number of sources. Returns the error, if any.</summary>
    public static RespValue? Parse(CommandArguments arguments, out BitOperator operation)
    {
        var text = arguments.Excerpt(1);
        var name = Array.Find(Enum.GetNames<BitOperator>(), name => name.Equals(text, StringComparison.OrdinalIgnoreCase));
        if (!Enum.TryParse(name, out operation)) return RedisErrors.Syntax;
        return (operation, Sources: arguments.Count - 3) switch
        {
            (BitOperator.Not, > 1) => RespValue.Error("ERR BITOP NOT must be called with a single source key."),
            (BitOperator.Diff or BitOperator.Diff1 or BitOperator.AndOr, 1) =>
                RespValue.Error($"ERR BITOP {name.ToUpperInvariant()} must be called with at least two source keys."),
            _ => null,
        };
    }

    /// <summary>Combines strings. Shorter ones are padded with zeros.</summary>
    public static byte[] Apply(BitOperator operation, ReadOnlySpan<RespValue> sources)
    {
        var length = 0;
        foreach (var source in sources) length = Math.Max(length, source.Bytes.Length);
        var (first, others) = (new byte[length], new byte[length]);
        sources[0].Bytes.CopyTo(first);
        foreach (var source in sources[1..]) Fold(operation, first, others, source.Bytes.Span);
        for (var i = 0; i < length; i++)
        {
            first[i] = (byte)(operation switch
            {
                BitOperator.Not => ~first[i],
                BitOperator.Or => first[i] | others[i],
                BitOperator.Diff or BitOperator.One => first[i] & ~others[i],
                BitOperator.Diff1 => ~first[i] & others[i],
                BitOperator.AndOr => first[i] & others[i],
                _ => first[i],
            });
        }

        return first;
    }

    /// <summary>Adds a source to the result. For <see cref="BitOperator.One"/>, the others are the bits that were seen twice.</summary>
    private static void Fold(BitOperator operation, Span<byte> first, Span<byte> others, ReadOnlySpan<byte> source)
    {
        for (var i = 0; i < source.Length; i++)
        {
            if (operation == BitOperator.And) first[i] &= source[i];
            else if (operation == BitOperator.Xor) first[i] ^= source[i];
            else if (operation != BitOperator.One) others[i] |= source[i];
            else (others[i], first[i]) = ((byte)(others[i] | (first[i] & source[i])), (byte)(first[i] | source[i]));
        }

        if (operation == BitOperator.And) first[source.Length..].Clear();
    }
}
