namespace AkkaKv.Node.Tests;

public sealed class RingDeltaTests
{
    [Fact]
    public void Delta_should_restore_the_exact_bytes_of_any_target()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var source = Bytes(random, random.Next(2000));
            var target = Edit(source, random);

            Assert.Equal(target, RingDelta.TryApply(source, RingDelta.Between(source, target)));
        }
    }

    [Fact]
    public void Wrong_source_or_corrupt_delta_should_never_produce_another_target()
    {
        var rejected = 0;
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var source = Bytes(random, 2000);
            var target = Edit(source, random);
            var delta = RingDelta.Between(source, target);
            var corrupt = delta.ToArray();
            corrupt[random.Next(corrupt.Length)] ^= (byte)random.Next(1, 256);

            byte[]?[] results =
            [
                RingDelta.TryApply(Edit(source, random), delta),
                RingDelta.TryApply(source, corrupt),
                RingDelta.TryApply(source, delta[..random.Next(delta.Length)]),
            ];

            Assert.All(results.OfType<byte[]>(), result => Assert.Equal(target, result));
            rejected += results.Count(result => result is null);
        }

        Assert.InRange(rejected, 450, 600);
    }

    [Fact]
    public void Removing_many_bytes_should_give_a_small_delta()
    {
        var source = new byte[100_000];
        new Random(1).NextBytes(source);

        Assert.InRange(RingDelta.Between(source, [.. source[..1000], .. source[6001..]]).Length, 1, 120);
    }

    private static byte[] Bytes(Random random, int length) => [.. Enumerable.Range(0, length).Select(_ => (byte)random.Next(8))];

    private static byte[] Edit(byte[] bytes, Random random)
    {
        for (var edits = random.Next(1, 6); edits > 0; edits--)
        {
            var start = random.Next(bytes.Length + 1);
            var end = Math.Min(bytes.Length, start + random.Next(100));
            bytes = [.. bytes[..start], .. Bytes(random, random.Next(100)), .. bytes[end..]];
        }

        return bytes;
    }
}
