namespace AkkaKv.Node.Tests;

public sealed class QuantityTests
{
    [Theory]
    [InlineData("250", 250)]
    [InlineData("250ms", 250)]
    [InlineData("5 s", 5_000)]
    [InlineData("1.5h", 5_400_000)]
    [InlineData("10 minutes", 600_000)]
    [InlineData("7d", 604_800_000)]
    public void Duration_should_have_a_unit_or_be_in_milliseconds(string text, double milliseconds)
    {
        Assert.True(Quantity.TryDuration(text, out var duration));
        Assert.Equal(milliseconds, duration.TotalMilliseconds);
    }

    [Theory]
    [InlineData("4096", 4096)]
    [InlineData("64KiB", 65536)]
    [InlineData("64k", 65536)]
    [InlineData("16 MiB", 16777216)]
    [InlineData("2MB", 2_000_000)]
    [InlineData("512mb", 512_000_000)]
    [InlineData("4gb", 4_000_000_000)]
    [InlineData("4gib", 4L << 30)]
    [InlineData("64 Kb", 64_000)]
    [InlineData("0.5GiB", 536870912)]
    public void Size_should_have_a_unit_or_be_in_bytes(string text, long expected)
    {
        Assert.True(Quantity.TryBytes(text, out var bytes));
        Assert.Equal(expected, bytes);
    }

    [Theory]
    [InlineData("")]
    [InlineData("-1s")]
    [InlineData("5 parsecs")]
    [InlineData("1e3")]
    [InlineData("s")]
    [InlineData("9999999999999999999d")]
    public void Invalid_quantity_should_not_parse(string text) => Assert.False(Quantity.TryDuration(text, out _) || Quantity.TryBytes(text, out _));
}
