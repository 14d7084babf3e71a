namespace AkkaKv.Node.Tests;

public sealed class SecretTextTests
{
    private const string Secret = EffectiveSetting.Secret;

    [Theory]
    [InlineData("akkakv.http.admin-token", "hush", Secret)]
    [InlineData("akkakv.autoscale.local.token", "hush", Secret)]
    [InlineData("akka.remote.dot-netty.tcp.ssl.certificate.password", "hush", Secret)]
    [InlineData("akka.persistence.journal.sql.connection-string", "Host=db", Secret)]
    [InlineData("akka.persistence.journal.redis.ConnectionString", "db", Secret)]
    [InlineData("akka.discovery.azure.apiKey", "hush", Secret)]
    [InlineData("akka.plugin.credentials.user", "ann", Secret)]
    [InlineData("akkakv.remote.tls.password", "", "")]
    [InlineData("akkakv.http.admin-token-file", "/run/token", "/run/token")]
    [InlineData("akkakv.remote.tls.key-file", "/etc/node.key", "/etc/node.key")]
    [InlineData("akkakv.metrics.otlp-endpoint", "http://ann:hush@collector:4317", "http://***@collector:4317")]
    [InlineData("akkakv.metrics.otlp-endpoint", "https://hush@collector/v1?api_key=hush&region=eu", "https://***@collector/v1?api_key=***&region=eu")]
    [InlineData("akka.plugin.servers", "[redis://:hush@a:1, redis://:hu@sh@b:2]", "[redis://***@a:1, redis://***@b:2]")]
    [InlineData("akka.plugin.target", "Host=db;Password=hu sh;Port=1", "Host=db;Password=***;Port=1")]
    [InlineData("akka.cluster.seed-nodes", "[akka.tcp://akkakv@kv1:4053, akka.ssl.tcp://akkakv@kv2:4053]", "[akka.tcp://akkakv@kv1:4053, akka.ssl.tcp://akkakv@kv2:4053]")]
    [InlineData("akkakv.cluster.conflicts.last-write-wins", "[token:, cache/]", "[token:, cache/]")]
    public void Secrets_should_be_redacted_from_settings(string key, string value, string shown) => Assert.Equal(shown, SecretText.OfSetting(key, value));

    [Theory]
    [InlineData("akkakv.metrics.otlp-endpoint = \"ftp://ann:xyzzy@collector\"")]
    [InlineData("akkakv.metrics.otlp-endpoint = \"http://ann:xy/zzy@collector:x\"")]
    [InlineData("akkakv.http.admin-token = \"xyzzy")]
    [InlineData("akkakv.remote.tls.password = xy$zzy")]
    public void Error_should_not_reveal_a_secret(string hocon)
    {
        var error = Assert.Throws<SettingsException>(() => NodeSettings.FromHocon("akkakv.node.name = n1\n" + hocon));
        Assert.DoesNotContain("zzy", error.ToString().Split("   at ")[0], StringComparison.Ordinal);
    }

    [Fact]
    public void ToString_should_not_reveal_secrets() => Assert.DoesNotContain("hush", NodeSettings.FromHocon(
        "akkakv { node.name = n1, metrics.otlp-endpoint = \"http://a:hush@b\", autoscale { provider = local, local { url = \"http://127.0.0.1\", token = hush } } }").ToString(),
        StringComparison.Ordinal);
}
