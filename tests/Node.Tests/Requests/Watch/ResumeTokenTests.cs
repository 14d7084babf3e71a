using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ResumeTokenTests
{
    private static readonly Guid Cluster = new("0a1b2c3d-0000-4000-8000-000000000001");
    private static readonly KeyFilter Prefix = new("users/"u8.ToArray(), IsPrefix: true);
    private static readonly KeyFilter Key = Prefix with { IsPrefix = false };

    [Fact]
    public void Tokens_should_survive_a_round_trip()
    {
        var token = new PrefixToken(0xFEDC_BA98, 1_800_000_000_000, [0, 1, ResumeToken.MaximumNumber]);
        var parsed = Assert.IsType<PrefixToken>(ResumeToken.Parse(token.Format(Cluster, Prefix), Cluster, Prefix));

        Assert.Equal((token.Configuration, token.NextExpiry), (parsed.Configuration, parsed.NextExpiry));
        Assert.Equal<long>(token.Positions, parsed.Positions);
        Assert.IsType<ListingToken>(ResumeToken.Parse(new ListingToken().Format(Cluster, Prefix), Cluster, Prefix));
        Assert.Equal(new KeyToken(ulong.MaxValue), ResumeToken.Parse(new KeyToken(ulong.MaxValue).Format(Cluster, Key), Cluster, Key));
    }

    [Fact]
    public void Token_of_500_members_should_fit_in_a_header()
    {
        var text = new PrefixToken(1, 1, [.. Enumerable.Repeat(ResumeToken.MaximumNumber, 500)]).Format(Cluster, Prefix);

        Assert.InRange(text.Length, 1, 4_096);
        Assert.Matches("^[A-Za-z0-9_-]+$", text);
    }

    [Fact]
    public void Token_of_another_watch_should_be_rejected()
    {
        var text = new PrefixToken(1, 2, [3, 4, 5]).Format(Cluster, Prefix);

        Assert.Null(ResumeToken.Parse(text, Guid.Empty, Prefix));
        Assert.Null(ResumeToken.Parse(text, Cluster, Key));
        Assert.Null(ResumeToken.Parse(text, Cluster, Prefix with { Key = "users"u8.ToArray() }));
        Assert.Null(ResumeToken.Parse(new KeyToken(1).Format(Cluster, Key), Cluster, Prefix));
    }

    [Fact]
    public void Truncated_or_changed_token_should_be_rejected()
    {
        var text = new PrefixToken(1, 2, [3, 4, 5]).Format(Cluster, Prefix);
        for (var at = 0; at < text.Length; at++)
        {
            Assert.Null(ResumeToken.Parse(text[..at], Cluster, Prefix));
            foreach (var other in "Az=% é\0".Where(other => other != text[at]))
                Assert.Null(ResumeToken.Parse($"{text[..at]}{other}{text[(at + 1)..]}", Cluster, Prefix));
        }
    }
}
