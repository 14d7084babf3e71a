using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DeclarationSettingsTests
{
    [Theory]
    [InlineData("rule  lock/ strong", "rule lock/ strong")]
    [InlineData("rule '' ordinary", "rule '' siblings")]
    [InlineData("rule \"it's; $x\" last-write-wins", @"rule 'it'\''s; $x' last-write-wins")]
    [InlineData("feed p/ 7d --max-size 500MB", "feed p/ 168h --max-size 477MiB")]
    [InlineData("feed --json 90s --max-size 2GiB", "feed --max-size 2GiB -- --json 90s")]
    [InlineData("index by-user s/ $.user.id", "index by-user s/ '$.user.id'")]
    public void Declaration_should_have_a_quoted_command(string text, string command)
    {
        var declaration = DeclarationSettings.Parse(text);

        Assert.Null(declaration.Validate());
        // ShellQuotingTests covers the quoting for Windows.
        if (!OperatingSystem.IsWindows()) Assert.Equal($"akkakv cluster {command}", declaration.Command);
    }

    [Theory]
    [InlineData("\"rule lock/\"", "Write 'rule PREFIX POLICY'")]
    [InlineData("\"rule lock/ none\"", "The policy must be")]
    [InlineData("\"rule 'lock/ strong\"", "A quote is not closed")]
    [InlineData("\"feed p/ 5000\"", "is not a duration")]
    [InlineData("\"feed p/ 366d\"", "from 1 second to 365 days")]
    [InlineData("\"feed p/ 1h --max-size 1KiB\"", "from 1 MiB")]
    [InlineData("\"index a/b p/ $.a\"", "An index name has")]
    [InlineData("\"index i p/ a\"", "does not begin with '$'")]
    [InlineData("\"index i p/ $.a\", \"index i p/ $.b\"", "different declarations of the index i")]
    public void Invalid_declaration_should_be_refused(string items, string message) => Assert.Contains(
        message, Assert.Throws<SettingsException>(() => Read($"declarations = [{items}]")).Message, StringComparison.Ordinal);

    [Fact]
    public void Declared_rule_should_take_precedence_in_the_first_ring()
    {
        var settings = Read("""consistency.strong = ["a/", "b/"], declarations = ["rule a/ last-write-wins", "feed p/ 1h"]""");

        var policies = new ConflictPolicies(settings.ConflictRules);
        Assert.Equal(ConflictPolicy.LastWriteWins, policies.Of("a/1"u8));
        Assert.True(policies.IsStrong("b/1"u8) && policies.IsStrong("akkakv-consumers/1"u8));
    }

    private static ClusterSettings Read(string hocon) =>
        NodeSettings.FromHocon($"akkakv.node.name = n1\nakkakv.cluster {{ {hocon} }}").Cluster;
}
