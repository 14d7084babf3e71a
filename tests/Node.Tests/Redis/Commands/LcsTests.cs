using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class LcsTests
{
    [Theory]
    [InlineData("", "\"rplca\"")]
    [InlineData("LEN", "5")]
    [InlineData("IDX MINMATCHLEN 2 WITHMATCHLEN", "{\"matches\", [[[5, 6], [3, 4], 2], [[2, 3], [1, 2], 2]], \"len\", 5}")]
    [InlineData("IDX LEN", "-ERR If you want both the length and indexes, please just use IDX.")]
    [InlineData("MINMATCHLEN", "-ERR syntax error")]
    public void Options_should_select_the_reply(string options, string expected) =>
        Assert.Equal(expected, ReplyText.Of(Lcs.Run("replicas"u8, "rplca"u8, Arguments(options))));

    [Fact]
    public void Work_should_be_bounded()
    {
        Assert.Equal(2048, Lcs.Run(new byte[2048], new byte[2048], Arguments("LEN")).Number);
        Assert.True(Lcs.Run(new byte[2048], new byte[2049], Arguments("LEN")).IsError);
        Assert.True(Lcs.Run(new byte[1 << 20], new byte[1 << 20], Arguments("LEN")).IsError);
    }

    [Fact]
    public void Table_should_agree_with_the_textbook_algorithm() => Seeded.Run(100, seed =>
    {
        var random = new Random(seed);
        var (left, right) = (Text(), Text());
        var (table, lengths) = (new LcsTable(left, right), new int[left.Length + 1, right.Length + 1]);
        for (var i = 1; i <= left.Length; i++)
        {
            for (var j = 1; j <= right.Length; j++)
            {
                lengths[i, j] = left[i - 1] == right[j - 1] ? lengths[i - 1, j - 1] + 1 : Math.Max(lengths[i - 1, j], lengths[i, j - 1]);
                if (table.GrowsAt(i, j) != lengths[i, j] > lengths[i, j - 1]) Assert.Fail($"Cell ({i}, {j}) differs.");
            }
        }

        // Long runs of one byte make a carry cross several words.
        byte[] Text() =>
        [
            .. Enumerable.Range(0, random.Next(30))
                .SelectMany(_ => Enumerable.Repeat((byte)random.Next(4), random.Next(15) == 0 ? 130 : random.Next(1, 4))),
        ];
    });

    [Fact]
    public void Largest_table_should_take_one_bit_per_cell()
    {
        var (text, arguments) = (new byte[2048], Arguments("LEN"));
        var before = GC.GetAllocatedBytesForCurrentThread();

        Lcs.Run(text, text, arguments);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    private static CommandArguments Arguments(string options) =>
        CommandArguments.Of($"LCS a b {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries));
}
