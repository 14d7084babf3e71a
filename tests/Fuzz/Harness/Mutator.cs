namespace AkkaKv.Fuzz;

/// <summary>Generates inputs by mutating seeds at random. It has no coverage feedback, so it needs neither instrumentation nor AFL++.</summary>
internal sealed class Mutator(IReadOnlyList<byte[]> seeds, Random random)
{
    private static readonly byte[][] Boundaries =
    [
        [0], [1], [0x7F], [0x80], [0xFF], [0, 0, 0, 0], [0xFF, 0xFF, 0xFF, 0x7F], [0xFF, 0xFF, 0xFF, 0xFF], [0xFF, 0xFF, 0xFF, 0xFF, 0x07],
    ];

    public byte[] Next()
    {
        var input = Pick(seeds);
        for (var left = random.Next(1, 4); left > 0 && input.Length > 0; left--) input = Mutate(input);
        return input.Length > FuzzTarget.MaximumInputBytes ? input[..FuzzTarget.MaximumInputBytes] : input;
    }

    private byte[] Mutate(byte[] input)
    {
        var at = random.Next(input.Length);
        return random.Next(8) switch
        {
            0 => input[..at],
            1 => Replace(input, at, random.Next(1, 9), []),
            2 => Replace(input, at, 0, PartOf(Pick(seeds))),
            3 or 4 when Pick(Boundaries) is var boundary => Replace(input, at, boundary.Length, boundary),
            5 => Replace(input, at, 1, [(byte)random.Next(256)]),
            _ => Replace(input, at, 1, [(byte)(input[at] ^ (1 << random.Next(8)))]),
        };
    }

    private static byte[] Replace(byte[] input, int at, int length, byte[] replacement) =>
        [.. input.AsSpan(0, at), .. replacement, .. input.AsSpan(Math.Min(input.Length, at + length))];

    private byte[] PartOf(byte[] seed) => [.. seed.Skip(random.Next(seed.Length)).Take(random.Next(1, 33))];

    private byte[] Pick(IReadOnlyList<byte[]> choices) => choices[random.Next(choices.Count)];
}
