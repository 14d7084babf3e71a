namespace AkkaKv.Node.Tests;

public sealed class SettingProblemsTests
{
    private static readonly Dictionary<string, string> NoVariables = [];

    [Fact]
    public void All_errors_should_be_reported_together_with_their_locations()
    {
        using var file = new ConfigFile("""
            akkakv {
              node { name = "n 1", data-directory = data }
              http.prot = 9000
              cluster {
                replicas = 5
                seed-nodes = [kv1:4053]
              }
              request.timeout = 5 parsecs
            }
            """);

        var wrong = Assert.Throws<SettingsException>(
            () => NodeSettings.FromFile(file.Path, ["akkakv.node.weight=0"], new Dictionary<string, string> { ["AKKAKV__HTTP__PORT"] = "eighty" }));

        Assert.Equal(
            $"""
            akkakv.node.name is 'n 1'; it must be 1 to 63 letters, digits, '-' or '_' ({file.Path}:2).
            akkakv.http.prot is not a known setting; did you mean akkakv.http.port? ({file.Path}:3)
            akkakv.cluster.expect is 3, fewer than akkakv.cluster.replicas (5); a ring needs a node for each replica ({file.Path}:5).
            akkakv.cluster.seed-nodes contains an unquoted ':'; write "kv1:4053" ({file.Path}:6).
            akkakv.request.timeout is '5 parsecs'; it must be a duration such as 250ms, 5s, 10m, 2h or 7d ({file.Path}:8).
            akkakv.node.weight is '0'; it must be an integer from 1 to 1000 (--set).
            akkakv.http.port is 'eighty'; it must be an integer from 0 to 65535 (AKKAKV__HTTP__PORT).
            """,
            wrong.Message);
    }

    [Fact]
    public void Conflict_with_a_default_should_point_to_the_setting_that_was_set()
    {
        var wrong = Assert.Throws<SettingsException>(() => NodeSettings.FromHocon("akkakv.node.name = n1\n\nakkakv.cluster.replicas = 1"));

        Assert.Contains("akkakv.cluster.write-quorum is '2'; it must be an integer from 1 to 1, because akkakv.cluster.replicas is 1 (line 3).", wrong.Message, StringComparison.Ordinal);
        Assert.Contains("akkakv.cluster.read-quorum is '2'", wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Error_should_not_cascade()
    {
        Assert.Equal(
            "akkakv.cluster.replicas is 'three'; it must be an integer from 1 to 16 (line 2).",
            Assert.Throws<SettingsException>(() => NodeSettings.FromHocon("akkakv.node.name = n1\nakkakv.cluster { replicas = three, write-quorum = 3, expect = 1 }")).Message);
    }

    [Fact]
    public void Malformed_configuration_should_have_a_short_message()
    {
        var lines = string.Join('\n', Enumerable.Range(0, 5_000).Select(number => $"akkakv.key{number} = 1"));

        var message = Assert.Throws<SettingsException>(() => NodeSettings.FromHocon(lines)).Message;

        Assert.StartsWith("akkakv.key0 is not a known setting", message, StringComparison.Ordinal);
        Assert.EndsWith("There are 4971 more errors.", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("akkakv.node.name = n1\nhttp.port = 1", "http.port has no effect; did you mean akkakv.http.port? (line 2)")]
    [InlineData("akkakv.node.name = n1\nakkakv.node.rack = 'r1'", "akkakv.node.rack is enclosed in '', which become part of the value; use \" for quoting (line 2).")]
    [InlineData("akkakv.node.name = n1\nakkakv.node.data-directory = /var//lib", "akkakv.node.data-directory is cut off at '//', which starts a comment; quote the value to include it (line 2).")]
    [InlineData("akkakv.node.name = n1\nakkakv.http.drain-time = 5", "akkakv.http.drain-time is 5 without a unit, which means 5 ms; write 5s for seconds (line 2).")]
    public void Misleading_setting_should_produce_a_warning(string hocon, string warning) =>
        Assert.Equal([warning], NodeSettings.FromHocon(hocon).Warnings.ToArray());

    [Fact]
    public void Variable_with_one_underscore_should_produce_a_warning_unless_kubernetes_set_it()
    {
        using var file = new ConfigFile("akkakv.node.name = n1");

        var settings = NodeSettings.FromFile(file.Path, environment: new Dictionary<string, string>
        {
            ["AKKAKV_HTTP_PORT"] = "9000",
            ["AKKAKV_LANES_PORT"] = "tcp://10.0.0.1:4063",
            ["AKKAKV_SERVERS"] = "kv1:8080",
        });

        Assert.Equal(["AKKAKV_HTTP_PORT has no effect; did you mean AKKAKV__HTTP__PORT?"], settings.Warnings.ToArray());
        Assert.Equal(8080, settings.HttpPort);
    }

    [Fact]
    public void Override_without_its_root_should_be_rejected()
    {
        using var file = new ConfigFile("akkakv.node.name = n1");
        Assert.Equal(
            "http.port has no effect; did you mean akkakv.http.port? (--set)",
            Assert.Throws<SettingsException>(() => NodeSettings.FromFile(file.Path, ["http.port=1"], NoVariables)).Message);
    }
}
