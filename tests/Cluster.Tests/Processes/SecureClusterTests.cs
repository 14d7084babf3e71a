using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs the commands of the security page unchanged, on the ports that the page names.</summary>
[Soak("tools")]
public sealed partial class SecureClusterTests : IDisposable
{
    private const string Python = "python-with-redis";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);
    private static readonly string Page = File.ReadAllText(Path.Combine(Command.Repository, "docs/operate/security.md"));

    private readonly TemporaryFolder _folder = new();

    /// <summary>
    /// Makes <c>akkakv</c> run this build. A busy machine needs a longer request timeout, and the test need not wait long for a reload.
    /// </summary>
    private string Prelude => $"""
        set -e
        export PATH='{_folder["bin"]}':"$PATH" no_proxy='*' AKKAKV__REQUEST__TIMEOUT=30s AKKAKV__SECURITY__RELOAD_INTERVAL=200ms

        """;

    [ProgramFact("bash", "curl", Python)]
    public async Task Five_commands_should_secure_a_cluster_for_curl_python_and_dotnet()
    {
        var setup = Blocks("Set up a secure cluster", "sh");
        Assert.Equal(3, setup.Count);
        var commands = (setup[0] + setup[2]).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(commands.Length, 1, 5);
        Assert.All(commands, command => Assert.DoesNotMatch("[;&|]", command));
        Directory.CreateDirectory(_folder["bin"]);
        _folder.Write("bin/akkakv", $"#!/bin/sh\nexec dotnet '{Path.Combine(AppContext.BaseDirectory, "akkakv.dll")}' \"$@\"\n");
        await RunAsync($"chmod +x bin/akkakv\n{setup[0]}");

        int[] ports = [21051, 21052, 21053, 21081, 21082, 21083];
        await Eventually.HoldsAsync(
            Limit, () => !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(each => ports.Contains(each.Port)),
            "the ports of the page are free");
        // The nodes end when the shell's input closes, even if the test process is killed.
        await using var nodes = new ChildProcess(
            ["bash", "-c", $"{Prelude}trap 'kill -9 $(jobs -p) || true; wait' EXIT\n{setup[1]}cat >/dev/null"], _folder.Path);
        try
        {
            await nodes.WaitForLineAsync("kv1 started", Limit);
            Assert.Contains("Access control is enforced", await RunAsync(setup[2]), StringComparison.Ordinal);
            await CheckClientsAsync();
            await CheckUserAsync(commands.Single(command => command.Contains("export ", StringComparison.Ordinal)), nodes);
            await CheckRenewalAsync();
        }
        finally
        {
            nodes.Input.Close();
            await nodes.WaitForExitAsync(Limit);
        }
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>The code blocks between a heading and the next one.</summary>
    private static List<string> Blocks(string heading, string language)
    {
        var section = Page.ReplaceLineEndings("\n").Split($"# {heading}\n")[1].Split("\n##")[0];
        return [.. CodeBlock().Matches(section).Where(block => block.Groups[1].Value == language).Select(block => block.Groups[2].Value)];
    }

    [GeneratedRegex(@"```(\w+)\n(.*?\n) *```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    private async Task CheckClientsAsync()
    {
        foreach (var port in new[] { 21081, 21082, 21083 })
        {
            await Eventually.HoldsAsync(
                Limit,
                async () => await StatusAsync(port, "/health/ready") == HttpStatusCode.OK
                    && await StatusAsync(port, "/kv/greeting") == HttpStatusCode.Unauthorized,
                $"the node on port {port} is ready, and rejects anonymous clients");
        }

        await RunAsync(Blocks("TLS for clients", "sh")[0]);
        _folder.Write("client.py", Blocks("TLS for clients", "python")[0] + "assert context.verify_flags & ssl.VERIFY_X509_STRICT\n");
        Assert.Contains("hello", await RunAsync($"{Python} client.py"), StringComparison.Ordinal);
        await using var kv = Connect("root");
        Assert.Equal("hello", await kv.GetValueAsync<string>("greeting"));
    }

    private async Task CheckUserAsync(string export, ChildProcess nodes)
    {
        await RunAsync($"{export}\n{Blocks("Client certificates", "sh")[0]}");
        await using var shop = Connect("shop");
        await Eventually.HoldsAsync(Limit, async () => await shop.SendAsync(new Put("cart/1", "apple")) is Written, "shop may write");
        Assert.IsType<Forbidden>(await shop.SendAsync(new Get("greeting")));

        await RunAsync($"{export}\nakkakv delete --prefix cart/ --yes --timeout 60s\nakkakv user remove shop");
        await Eventually.HoldsAsync(Limit, async () => await shop.SendAsync(new Get("cart/1")) is Unauthorized, "shop has lost access");
        await nodes.WaitForLineAsync("prefix \"cart/\"", Limit);
        Assert.Matches(@"(?m)^\d{4}-\d\d-\d\dT\S+ .*AkkaKv.Audit.* delete caller=user:root source=127.0.0.1 .* prefix ""cart/""", nodes.Log);
    }

    private async Task CheckRenewalAsync()
    {
        await RunAsync(Blocks("Renewing certificates", "sh")[0]);
        for (var node = 1; node <= 3; node++)
        {
            using var renewed = X509Certificate2.CreateFromPemFile(_folder[$"certs/node.kv{node}.pem"]);
            string? presented = null;
            await Eventually.HoldsAsync(
                Limit,
                async () => await StatusAsync(21080 + node, "/health/live", hash => presented = hash) is not null && presented == renewed.Thumbprint,
                $"kv{node} presents its new certificate");
        }

        Assert.Contains("hello", await RunAsync($"{Python} client.py"), StringComparison.Ordinal);
    }

    private SslClientAuthenticationOptions Trust() =>
        TrustAnchors.ForClient([X509CertificateLoader.LoadCertificateFromFile(_folder["certs/ca.crt"])]);

    private IAkkaKvClient Connect(string user) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = ["https://localhost:21083"],
        CaFile = _folder["certs/ca.crt"],
        Tls = new() { ClientCertificates = [X509Certificate2.CreateFromPemFile(_folder[$"certs/client.{user}.pem"])] },
        Timeout = Limit,
    });

    /// <summary>The status of an anonymous request on a new connection; null if the node does not listen yet.</summary>
    private async Task<HttpStatusCode?> StatusAsync(int port, string path, Action<string?>? presented = null)
    {
        var tls = Trust();
        tls.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
        {
            presented?.Invoke(certificate?.GetCertHashString());
            return errors == SslPolicyErrors.None;
        };
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = tls, UseProxy = false });
        try
        {
            using var response = await http.GetAsync(new Uri($"https://127.0.0.1:{port}{path}"));
            return response.StatusCode;
        }
        catch (HttpRequestException error) when (error.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return null;
        }
    }

    private Task<string> RunAsync(string script) => Command.RunAsync(_folder.Path, "bash", "-c", Prelude + script);
}
