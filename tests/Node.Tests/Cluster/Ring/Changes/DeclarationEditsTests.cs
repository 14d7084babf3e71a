using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DeclarationEditsTests
{
    private static readonly RingDocument Empty = Rings.Large(3);

    private static readonly Declaration[] Choices = Parse(
        "rule a/ strong", "rule a/ last-write-wins", "rule a/b/ siblings", "rule a/b/ strong", "rule '' keep-concurrent", "rule b siblings",
        "feed a/ 1h", "feed a/ 2h --max-size 1MiB", "feed a/ 1m --max-size 8GiB", "feed '' 90m", "index i a/ $.a", "index i a/ $.b");

    [Fact]
    public void Declarations_should_be_added_once()
    {
        var wanted = Parse("rule a/ strong", "rule a/b/ siblings", "feed p/ 1h", "index i s/ $.user");

        var ring = DeclarationEdits.AddAll(Empty, wanted)!;

        Assert.Equal(Empty.Epoch + 1, ring.Epoch);
        var policies = new ConflictPolicies(ring);
        Assert.True(policies.IsBecomingStrong("a/1"u8) && policies.IsBecomingStrong("akkakv-consumers/1"u8));
        Assert.Equal(ConflictPolicy.Siblings, policies.Of("a/b/1"u8));
        Assert.True(DeclarationPlan.Of(wanted, ring).IsSatisfied);
        Assert.Null(DeclarationEdits.AddAll(ring, wanted));
    }

    [Theory]
    [InlineData("rule a/ last-write-wins")]
    [InlineData("rule a/b/ siblings")]
    [InlineData("rule c/ strong")]
    [InlineData("index i a/ $.b")]
    [InlineData("index i b/ $.a")]
    public void Replacement_should_be_left_to_an_operator(string text)
    {
        var ring = DeclarationEdits.AddAll(Empty, Parse("rule a/ strong", "rule c/ last-write-wins", "index i a/ $.a"))!;
        var wanted = Parse(text, "index other a/ $");

        Assert.Equal(wanted[0], Assert.Single(DeclarationPlan.Of(wanted, ring).Conflicts).Declaration);
        Assert.Null(DeclarationEdits.AddAll(ring, wanted));
        var next = DeclarationEdits.AddAllowed(ring, wanted)!;
        Assert.Equal<ConflictRule>(ring.ConflictRules, next.ConflictRules);
        Assert.Equal(["i", "other"], next.Indexes.Select(index => index.Name));
    }

    [Fact]
    public void Limits_of_a_feed_should_only_rise()
    {
        var first = DeclarationEdits.AddAll(Empty, Parse("feed a/ 2h"))!;

        var larger = DeclarationEdits.AddAll(first, Parse("feed a/ 1h --max-size 8GiB"))!;
        var longer = DeclarationEdits.AddAll(larger, Parse("feed a/ 3h --max-size 1MiB"))!;

        Assert.Equal(first.Feeds[0] with { LimitBytes = 8L << 30 }, Assert.Single(larger.Feeds));
        Assert.Equal(larger.Feeds[0] with { Retention = TimeSpan.FromHours(3) }, Assert.Single(longer.Feeds));
        Assert.Null(DeclarationEdits.AddAll(longer, Parse("feed a/b/ 1h")));
    }

    [Fact]
    public void Nodes_with_different_settings_should_converge()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var nodes = Enumerable.Range(0, 3).Select(_ => random.GetItems(Choices, 4).DistinctBy(item => item.Subject).ToList()).ToList();

            // A rule that was inherited in the first round may need to be added in the second.
            var ring = nodes.Concat(nodes).Aggregate(Empty, (before, wanted) => DeclarationEdits.AddAllowed(before, wanted) ?? before);

            Assert.True(nodes.TrueForAll(wanted => DeclarationPlan.Of(wanted, ring).Additions.Count == 0), $"Seed {seed}");
        }
    }

    private static Declaration[] Parse(params string[] texts) => [.. texts.Select(DeclarationSettings.Parse)];
}
