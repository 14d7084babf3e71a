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

    private static CommandArguments Arguments(string options) =>
        CommandArguments.Of($"LCS a b {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries));
}
