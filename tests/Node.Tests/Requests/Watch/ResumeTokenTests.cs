using System.Buffers.Text;
using System.IO.Hashing;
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
        var plain = TokenOf(0, 1, long.MaxValue);
        var full = plain with { Part = new KeyPart(3, 8), Gaps = [0, 2], GapTime = 7, ListFrom = "users/k"u8.ToArray() };

        foreach (var token in new[] { plain, full, full with { ListFrom = ReadOnlyMemory<byte>.Empty } })
            Assert.Equal(token, ResumeToken.Parse(token.Format(Cluster, Prefix), Cluster, Prefix));
        Assert.IsType<ListingToken>(ResumeToken.Parse(new ListingToken().Format(Cluster, Prefix), Cluster, Prefix));
        Assert.Equal(new KeyToken(ulong.MaxValue), ResumeToken.Parse(new KeyToken(ulong.MaxValue).Format(Cluster, Key), Cluster, Key));
    }

    [Fact]
    public void Token_of_500_members_should_fit_in_a_header()
    {
        var text = TokenOf([.. Enumerable.Repeat((1_000L << ChangeLog.CounterBits) + 10_000_000_000, 500)]).Format(Cluster, Prefix);

        Assert.InRange(text.Length, 1, 6_000);
        Assert.Matches("^[A-Za-z0-9_-]+$", text);
    }

    [Fact]
    public void Tokens_should_have_a_length_that_earlier_releases_accept()
    {
        var lengths = Enumerable.Range(1, 12).Select(members => TokenOf(new long[members]).Format(Cluster, Prefix))
            .Select(text => Base64Url.DecodeFromChars(text).Length);

        Assert.All(lengths, length => Assert.Equal(0, (length - 15) % 6));
    }

    [Fact]
    public void Token_of_an_earlier_release_should_reset_its_watch()
    {
        byte[] body = [3, .. new byte[10 + (3 * 6)]];
        var checksum = BitConverter.GetBytes(XxHash32.HashToUInt32([.. Cluster.ToByteArray(), .. body, .. Prefix.Key.Span]));

        Assert.IsType<ListingToken>(ResumeToken.Parse(Base64Url.EncodeToString([.. body, .. checksum]), Cluster, Prefix));
    }

    [Fact]
    public void Token_of_another_watch_should_be_rejected()
    {
        var text = TokenOf(3, 4, 5).Format(Cluster, Prefix);

        Assert.Null(ResumeToken.Parse(text, Guid.Empty, Prefix));
        Assert.Null(ResumeToken.Parse(text, Cluster, Key));
        Assert.Null(ResumeToken.Parse(text, Cluster, Prefix with { Key = "users"u8.ToArray() }));
        Assert.Null(ResumeToken.Parse(new KeyToken(1).Format(Cluster, Key), Cluster, Prefix));
    }

    [Theory]
    [InlineData(MemberPosition.Unknown, 1_800_000_000_123)]
    [InlineData(4, 0)]
    public void Token_should_keep_its_start_time_while_a_position_is_unknown(long position, long startTime)
    {
        var text = (TokenOf(3, position) with { StartTime = 1_800_000_000_123 }).Format(Cluster, Prefix);

        Assert.Equal(startTime, Assert.IsType<PrefixToken>(ResumeToken.Parse(text, Cluster, Prefix)).StartTime);
    }

    [Fact]
    public void Truncated_or_changed_token_should_be_rejected()
    {
        var text = TokenOf(3, 4, 5).Format(Cluster, Prefix);
        for (var at = 0; at < text.Length; at++)
        {
            Assert.Null(ResumeToken.Parse(text[..at], Cluster, Prefix));
            foreach (var other in "Az=% é\0".Where(other => other != text[at]))
                Assert.Null(ResumeToken.Parse($"{text[..at]}{other}{text[(at + 1)..]}", Cluster, Prefix));
        }
    }

    [Theory]
    [InlineData(40_500, 40)]
    [InlineData(200_000, 100)]
    [InlineData(ResolvedKey.Never, 100)]
    public void Undelivered_expiry_should_hold_back_the_progress_of_a_token(long nextExpiry, long deliveredThrough) =>
        Assert.Equal(deliveredThrough, (TokenOf(1) with { Time = 100, NextExpiry = nextExpiry }).DeliveredThrough);

    private static PrefixToken TokenOf(params long[] positions) => new()
    {
        Configuration = 0xFEDC_BA98,
        Positions = [.. positions.Select((position, member) => new MemberPosition(member, position))],
        KnownMembers = positions.Length,
        Replicas = 3,
        NextExpiry = 1_800_000_000_000,
        Time = 1_800_000_000,
    };
}
