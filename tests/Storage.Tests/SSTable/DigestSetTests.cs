using System.Buffers.Binary;
using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class DigestSetTests
{
    [Theory]
    [InlineData(0UL, ulong.MaxValue)]
    [InlineData(0UL, 1_000UL)]
    [InlineData(ulong.MaxValue - 1_000, 1_000UL)]
    [InlineData(1UL << 63, 1UL << 40)]
    public void Search_should_be_exact_however_the_digests_are_distributed(ulong first, ulong width) => Seeded.Run(20, seed =>
    {
        var random = new Random(seed);
        var digests = Enumerable.Range(0, random.Next(1 << random.Next(12)))
            .Select(_ => first + (((ulong)random.NextInt64() << 1) % width))
            .Order()
            .ToList();
        var encoded = new byte[digests.Count * sizeof(ulong)];
        foreach (var (index, digest) in digests.Index())
            BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(index * sizeof(ulong)), digest);

        var present = digests.ToHashSet();
        ulong[] wanted = [0, ulong.MaxValue, .. digests, .. digests.Select(digest => digest - 1), .. digests.Select(digest => digest + 1)];

        Assert.All(wanted, digest => Assert.Equal(present.Contains(digest), DigestSet.Contains(encoded, digest)));
    });
}
