using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class SecurityFindingsTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    private static readonly RingDocument Document = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));

    [Theory]
    [InlineData(365, 31, null)]
    [InlineData(365, 29, "certificate-expiring")]
    [InlineData(90, 29, null)]
    [InlineData(90, 22, "certificate-expiring")]
    [InlineData(1, 0.3, null)]
    [InlineData(1, 0.2, "certificate-expiring")]
    [InlineData(365, -0.1, "certificate-expired")]
    public void Expiry_should_be_reported_in_the_last_30_days_and_the_last_quarter(double lifetimeDays, double leftDays, string? kind) =>
        Assert.Equal(
            kind, Findings.Of(ViewOf(("n2", new() { Certificates = [Certificate("http", lifetimeDays, leftDays)] }))).SingleOrDefault()?.Kind);

    [Fact]
    public void Certificate_that_both_listeners_use_should_be_reported_once_with_the_next_step()
    {
        var finding = Assert.Single(
            Findings.Of(ViewOf(("n2", new() { Certificates = [Certificate("remote", 365, 2), Certificate("http", 365, 2)] }))));
        Assert.Equal(("n2", "The certificate CN=kv on n2 expires at 2026-02-02 12:00 UTC."), (finding.Subject, finding.What));
        Assert.Contains("akkakv.remote.tls and akkakv.http.tls", finding.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public void Open_listeners_should_be_one_warning_per_port_and_not_findings()
    {
        var view = ViewOf(
            [.. Enumerable.Range(1, 7).Select(n => ($"n{n}", new SecurityInfo { OpenListeners = n is 2 or 3 ? ["akka", "http"] : ["http"] }))]);
        var warnings = SecurityFindings.OpenListeners(view).ToList();

        Assert.Empty(Findings.Of(view));
        Assert.Equal(
            [
                "Anyone who can reach the Akka port of n2 and n3 can act as a node, and read and write every key.",
                "Anyone who can reach the HTTP port of n1, n2, n3, n4, n5 and 2 more can read and write every key.",
            ],
            warnings.Select(warning => warning.What));
        Assert.StartsWith("Add users", warnings[1].NextStep, StringComparison.Ordinal);

        var permissive = view with { Ring = new Ring(Document with { Access = AccessPolicy.Empty with { Mode = AccessMode.Permissive } }) };
        Assert.StartsWith("Give every client", SecurityFindings.OpenListeners(permissive).Last().NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "Off", "")]
    [InlineData("http.host = \"0.0.0.0\"", "Off", "http")]
    [InlineData("http.host = \"0.0.0.0\", http.admin-token = a-token-of-a-test", "Permissive", "http")]
    [InlineData("http.host = \"0.0.0.0\"", "Enforced", "")]
    [InlineData("remote.host = \"192.0.2.1\"", "Off", "akka lanes")]
    [InlineData("remote.host = \"192.0.2.1\", remote.firewalled = on", "Permissive", "lanes")]
    [InlineData("remote.host = \"192.0.2.1\", remote.firewalled = on", "Enforced", "")]
    public void Listener_should_be_open_unless_it_is_local_or_authenticates_its_callers(string settings, string mode, string open) =>
        Assert.Equal(open, OpenListeners($"akkakv {{ {settings} }}", Enum.Parse<AccessMode>(mode)));

    [Fact]
    public void Tls_should_close_the_node_ports_but_not_the_http_port()
    {
        using var authority = new TestAuthority();
        var hocon = authority.Hocon("n1") + "\nakkakv { remote.host = \"192.0.2.1\", http.host = \"192.0.2.1\" }";
        Assert.Equal("http", OpenListeners(hocon, AccessMode.Off));
    }

    [Fact]
    public void Node_should_warn_about_its_own_listener_until_access_control_is_enforced()
    {
        using var node = new LoneNode("akkakv { security { allow-plaintext = on, allow-anonymous = on }, http.host = \"192.0.2.1\" }");
        node.Parts.Lifecycle.HttpAddress = new Uri("http://192.0.2.1:8080");
        Assert.Equal("open-http-port", Assert.Single(SecurityFindings.OpenListeners(ClusterView.Of(node.Parts)!)).Kind);

        var enforced = AccessPolicy.Empty with { Mode = AccessMode.Enforced };
        node.Parts.Lifecycle.Use(new Ring(node.Document with { Epoch = node.Document.Epoch + 1, Access = enforced }));
        Assert.Empty(SecurityFindings.OpenListeners(ClusterView.Of(node.Parts)!));
    }

    private static string OpenListeners(string hocon, AccessMode mode) => string.Join(' ', ListenerExposure.Open(
        NodeSettings.FromHocon($"akkakv {{ node.name = n1, security {{ allow-plaintext = on, allow-anonymous = on }} }}\n{hocon}"), mode, servesHttp: true));

    private static ClusterView ViewOf(params (string Name, SecurityInfo Info)[] members) =>
        new("n1", new Ring(Document)) { FailuresSurvivable = 1, Now = Noon, Security = [.. members] };

    private static CertificateInfo Certificate(string listener, double lifetimeDays, double leftDays) => new()
    {
        Listener = listener,
        Subject = "CN=kv",
        NotBefore = Noon.AddDays(leftDays - lifetimeDays),
        NotAfter = Noon.AddDays(leftDays),
    };
}
