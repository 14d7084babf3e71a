using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

public sealed class ConfigurationTests
{
    private static readonly Dictionary<string, string> NoVariables = [];

    [Fact]
    public void Override_should_win_over_environment_and_environment_over_file()
    {
        using var file = new ConfigFile("akkakv.node.name = n1\nakkakv.http.port = 1\nakkakv.remote.port = 1\nakkakv.log-level = error");
        var environment = new Dictionary<string, string> { ["AKKAKV__HTTP__PORT"] = "2", ["AKKAKV__REMOTE__PORT"] = "2", ["HOME"] = "/" };

        var settings = NodeSettings.FromFile(file.Path, ["akkakv.http.port=3"], environment);

        Assert.Equal((3, 2, LogLevel.Error), (settings.HttpPort, settings.RemotePort, settings.LogLevel));
        var from = settings.Effective().ToDictionary(setting => setting.Key);
        Assert.Equal(("3", "--set", "8080"), Shown(from["akkakv.http.port"]));
        Assert.Equal(("2", "AKKAKV__REMOTE__PORT", "4053"), Shown(from["akkakv.remote.port"]));
        Assert.Equal(("error", file.Path, "information"), Shown(from["akkakv.log-level"]));
        Assert.Equal(("dc1", "reference", "dc1"), Shown(from["akkakv.node.data-center"]));
    }

    [Theory]
    [InlineData("AKKAKV__CLUSTER__SEED_NODES", "a:1, b:2")]
    [InlineData("AKKAKV__CLUSTER__SEED_NODES__1", "b:2", "AKKAKV__CLUSTER__SEED_NODES__0", "a:1")]
    [InlineData("akkakv__cluster__seed_nodes__10", "b:2", "akkakv__cluster__seed_nodes__9", "a:1")]
    public void List_should_be_read_from_one_variable_or_from_one_for_each_element(params string[] variables)
    {
        using var file = new ConfigFile("akkakv.node.name = n1");

        var settings = NodeSettings.FromFile(file.Path, environment: variables.Chunk(2).ToDictionary(pair => pair[0], pair => pair[1]));

        Assert.Equal(["a:1", "b:2"], settings.Cluster.SeedNodes.ToArray());
    }

    [Fact]
    public void Akka_variables_should_apply_and_empty_variables_should_be_ignored()
    {
        using var file = new ConfigFile("akkakv.node.name = n1");
        var environment = new Dictionary<string, string> { ["AKKA__REMOTE__RETRY_GATE_CLOSED_FOR"] = "7s", ["AKKAKV__HTTP__PORT"] = "", ["AKKAKV_SERVERS"] = "x" };

        var settings = NodeSettings.FromFile(file.Path, environment: environment);

        Assert.Equal(TimeSpan.FromSeconds(7), settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for"));
        Assert.Equal(8080, settings.HttpPort);
        Assert.Equal(
            ("7s", "AKKA__REMOTE__RETRY_GATE_CLOSED_FOR", "1s"),
            Shown(settings.Effective().Single(setting => setting.Key == "akka.remote.retry-gate-closed-for")));
    }

    [Fact]
    public void Variables_of_a_client_should_be_ignored()
    {
        using var file = new ConfigFile("akkakv.node.name = n1");

        var settings = NodeSettings.FromFile(file.Path, environment: new Dictionary<string, string> { ["AkkaKv__Client__Password"] = "secret" });

        Assert.DoesNotContain(settings.Effective(), setting => setting.Key.StartsWith("akkakv.client.", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("AKKAKV__HTTP__PROT", "1", "akkakv.http.prot is not a known setting; did you mean akkakv.http.port?")]
    [InlineData("AKKAKV__HTTP__PORT", "eighty", "akkakv.http.port is 'eighty'")]
    [InlineData("AKKAKV__HTTP____PORT", "1", "is not a valid setting name")]
    public void Invalid_variable_should_be_reported_by_name(string variable, string value, string error)
    {
        using var file = new ConfigFile("akkakv.node.name = n1");

        var wrong = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(file.Path, environment: new Dictionary<string, string> { [variable] = value }));

        Assert.Contains(error, wrong.Message, StringComparison.Ordinal);
        Assert.Contains(variable, wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Secrets_should_not_be_shown()
    {
        var settings = NodeSettings.FromHocon("akkakv { node.name = n1, http.admin-token = sixteen-characters, remote.tls.password = hush }");

        var shown = settings.Effective();
        Assert.Equal("(set)", shown.Single(setting => setting.Key == "akkakv.http.admin-token").Value);
        Assert.Equal("(set)", shown.Single(setting => setting.Key == "akkakv.remote.tls.password").Value);
        Assert.Equal("", shown.Single(setting => setting.Key == "akkakv.http.tls.password").Value);
        Assert.DoesNotContain(shown, setting => setting.Value.Contains("sixteen", StringComparison.Ordinal) || setting.Value.Contains("hush", StringComparison.Ordinal));
    }

    [Fact]
    public void Development_example_should_be_a_complete_single_node()
    {
        var settings = NodeSettings.FromFile(ConfigFile.Example("dev.conf"));
        Assert.Equal((1, 1, 8081), (settings.Cluster.Expect, settings.Cluster.Replicas, settings.HttpPort));
        Assert.Empty(settings.Security.OpenDoors);
    }

    [Fact]
    public void Cluster_example_should_need_only_its_certificates()
    {
        var path = ConfigFile.Example("cluster.conf");
        var missing = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(path));
        Assert.Contains("akkakv.security.certificate-file is '/etc/akkakv/node.pem', which cannot be read", missing.Message, StringComparison.Ordinal);

        using var directory = new TempDirectory();
        using TestAuthority nodes = new(), clients = new();
        var (certificate, key) = nodes.Write("kv1");
        File.WriteAllLines(directory["node.pem"], [File.ReadAllText(certificate), File.ReadAllText(key)]);
        string[] overrides = [$"akkakv.security.certificate-file = \"{directory["node.pem"]}\""];
        foreach (var (name, authority) in new[] { ("ca.crt", nodes), ("client-ca.crt", clients) })
        {
            missing = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(path, overrides));
            Assert.Contains($"certificate-file needs '{directory[name]}', which cannot be read", missing.Message, StringComparison.Ordinal);
            File.Copy(authority.File, directory[name]);
        }

        var settings = NodeSettings.FromFile(path, overrides);
        Assert.Equal("CN=kv1", settings.Security.Http?.Subject);
        Assert.NotNull(settings.Security.Remote);
        Assert.Equal(("akka.ssl.tcp", 3), (settings.AkkaScheme, settings.Cluster.SeedNodes.Length));
    }

    [Fact]
    public void Container_example_should_require_a_name_and_opt_ins_for_plaintext_and_anonymous_access()
    {
        var path = ConfigFile.Example("docker.conf");
        var environment = new Dictionary<string, string> { ["AKKAKV__NODE__NAME"] = "n1", ["AKKAKV__CLUSTER__SEED_NODES"] = "n1:4053,n2:4053,n3:4053" };
        var refused = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(path, environment: environment));
        Assert.Contains("akkakv.remote.host is *, which is reachable from other machines", refused.Message, StringComparison.Ordinal);
        Assert.Contains("akkakv.http.host is *, which is reachable from other machines", refused.Message, StringComparison.Ordinal);

        environment["AKKAKV__SECURITY__ALLOW_PLAINTEXT"] = "on";
        refused = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(path, environment: environment));
        Assert.Contains("akkakv.remote.host is *, but the Akka port has no TLS", refused.Message, StringComparison.Ordinal);

        environment["AKKAKV__SECURITY__ALLOW_ANONYMOUS"] = "on";
        var settings = NodeSettings.FromFile(path, environment: environment);
        Assert.Equal(["akkakv.remote.host is *", "akkakv.http.host is *"], settings.Security.OpenDoors);
        Assert.True(settings.Telemetry.LogsJson);
        Assert.Contains("akkakv.node.name is ''", Assert.Throws<SettingsException>(() => NodeSettings.FromFile(path, environment: NoVariables)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_reference_setting_should_be_documented()
    {
        var bare = new List<string>();
        var isExplained = false;
        foreach (var line in File.ReadLines(ConfigFile.Example("akkakv.conf")).TakeWhile(line => line != "akka {"))
        {
            var text = line.Trim();
            if (text.StartsWith('#')) isExplained = true;
            else if (text.Length == 0) isExplained = false;
            else if (!isExplained && text.Contains('=', StringComparison.Ordinal)) bare.Add(text);
        }

        // The listen address is self-explanatory, and Akka documents the dispatcher settings.
        string[] plain = ["host = \"127.0.0.1\"", "type = ", "executor = ", "throughput = ", "parallelism-"];
        Assert.DoesNotContain(bare, text => !plain.Any(known => text.StartsWith(known, StringComparison.Ordinal)));
    }

    private static (string Value, string From, string? Default) Shown(EffectiveSetting setting) => (setting.Value, setting.From, setting.Default);
}
