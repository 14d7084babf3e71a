namespace AkkaKv.Node.Tests;

public sealed class SettingReferencesTests
{
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["RACK"] = "r7",
        ["EMPTY"] = "",
        ["FROM_A_FILE"] = "\"r8\"\r\n",
        ["SEEDS"] = "a:1, b:2",
        ["SEED_0"] = "c:3",
        ["SEED_1"] = "d:4",
    };

    [Theory]
    [InlineData("rack = ${RACK}", "r7")]
    [InlineData("rack = ${?RACK}", "r7")]
    [InlineData("rack = r2\nakkakv.node.rack = ${?RACK}", "r7")]
    [InlineData("rack = r2\nakkakv.node.rack = ${?NONE}", "r2")]
    [InlineData("rack = r2\nakkakv.node.rack = ${?EMPTY}", "r2")]
    [InlineData("rack = ${?NONE}", "r1")]
    [InlineData("rack = ${?NONE}${?EMPTY}", "r1")]
    [InlineData("rack = ${FROM_A_FILE}", "r8")]
    [InlineData("rack = west-${RACK}\"-\"${?NONE}x", "west-r7-x")]
    [InlineData("rack = ${akkakv.node.name} ${akkakv.node.data-center}", "n1 dc1")]
    [InlineData("rack = a\nakkakv.node.rack = ${akkakv.node.rack}b", "ab")]
    [InlineData("rack = ${akkakv.node.rack}b", "r1b")]
    [InlineData("rack = ${later}\nlater = ${RACK}", "r7")]
    [InlineData("rack = ${?RACK}\nakkakv.http.port = 9", "r7")]
    public void Substitution_should_resolve_to_a_setting_or_a_variable(string hocon, string rack) => Assert.Equal(rack, Read($"akkakv.node.name = n1\nakkakv.node.{hocon}").Rack);

    [Theory]
    [InlineData("seed-nodes = ${SEEDS}", "a:1", "b:2")]
    [InlineData("seed-nodes = ${SEED[]}", "c:3", "d:4")]
    [InlineData("seed-nodes = ${?NONE[]}")]
    [InlineData("seed-nodes = [\"e:5\"] ${SEED[]}", "e:5", "c:3", "d:4")]
    [InlineData("seed-nodes = [\"e:5\", ${?NONE}]\nakkakv.cluster.seed-nodes += \"f:6\"", "e:5", "f:6")]
    [InlineData("seed-nodes = [${RACK}\":1\"]", "r7:1")]
    public void List_should_be_built_from_variables(string hocon, params string[] seeds) =>
        Assert.Equal(seeds, Read($"akkakv.node.name = n1\nakkakv.cluster.{hocon}").Cluster.SeedNodes.ToArray());

    [Fact]
    public void Section_should_extend_a_substituted_section()
    {
        var settings = Read("base { port = 7, host = localhost }\nakkakv { node.name = n1, http = ${base} { port = 8 } }");
        Assert.Equal(("localhost", 8), (settings.HttpHost, settings.HttpPort));
    }

    [Fact]
    public void Substitution_should_see_overrides_but_prefer_its_own_file()
    {
        using var file = new ConfigFile("akkakv.node.data-directory = \"/data/\"${akkakv.node.name}");
        Assert.Equal("/data/n2", NodeSettings.FromFile(file.Path, ["akkakv.node.name=n2"]).DataDirectory);

        using var named = new ConfigFile("akkakv.node.name = n1\nakkakv.node.data-directory = \"/data/\"${akkakv.node.name}");
        Assert.Equal("/data/n1", NodeSettings.FromFile(named.Path, ["akkakv.node.name=n2"]).DataDirectory);
    }

    [Theory]
    [InlineData("${NONE}", "akkakv.node.rack refers to NONE, which is not a setting or environment variable; use ${?NONE} if optional (line 2).")]
    [InlineData("${a}\na = ${b}\nb = ${a}", "b refers to a, which creates a circular reference (line 4).")]
    [InlineData("[1] x", "akkakv.node.rack concatenates a string with a list or a section (line 2).")]
    public void Unresolvable_substitution_should_be_rejected(string value, string error) => Assert.Equal(
        error, Assert.Throws<SettingsException>(() => NodeSettings.FromHocon($"akkakv.node.name = n1\nakkakv.node.rack = {value}")).Message);

    [Fact]
    public void Exponential_substitutions_should_be_rejected()
    {
        var lines = Enumerable.Range(1, 40).Select(number => $"a{number} = ${{a{number - 1}}}${{a{number - 1}}}");
        Assert.Contains(
            "expand to too many values",
            Assert.Throws<SettingsException>(() => Read($"akkakv.node.name = n1\na0 = x\n{string.Join('\n', lines)}")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Long_chain_of_references_should_be_rejected()
    {
        var lines = Enumerable.Range(1, 5_000).Select(number => $"a{number} = ${{a{number + 1}}}");
        Assert.Contains(
            "more than 64 substitutions",
            Assert.Throws<SettingsException>(() => Read($"akkakv.node.name = n1\n{string.Join('\n', lines)}")).Message,
            StringComparison.Ordinal);
    }

    private static NodeSettings Read(string hocon)
    {
        using var file = new ConfigFile(hocon);
        return NodeSettings.FromFile(file.Path, environment: Variables);
    }
}
