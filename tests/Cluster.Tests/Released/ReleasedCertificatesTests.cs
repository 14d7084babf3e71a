using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

[Soak("upgrades")]
public sealed class ReleasedCertificatesTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [ReleaseFact]
    public async Task Released_node_should_accept_a_new_node_certificate_and_reject_a_client_certificate()
    {
        using var folder = new TemporaryFolder();
        foreach (var command in new string[][] { ["create-ca"], ["create-node", "kv"], ["create-client", "root"] })
            Assert.Equal(ExitCode.Success, (await CliRun.Of(["cert", .. command, "--dir", folder.Path])).ExitCode);
        var ports = ProcessCluster.FreePorts(2);
        await using var released = AkkaKvProcess.StartBuild(
            await ReleasedBuild.ProgramAsync(ReleasedBuild.Third), "node", "--config", Configure("old", ports[0], $$"""
                remote.tls { enabled = on, certificate-file = "{{folder["node.kv.pem"]}}", authorities-file = "{{folder["ca.crt"]}}" }
                """));
        await using var current = AkkaKvProcess.Start(
            "node", "--config", Configure("new", ports[1], $"security.certificate-file = \"{folder["node.kv.pem"]}\""));
        await released.WaitForLineAsync("old serves", Limit);
        await current.WaitForLineAsync("new serves", Limit);

        await using (var node = Connect("node.kv.pem", Limit)) await node.PutAsync(new Put("key", "value") { W = Consistency.All });
        await using var client = Connect("client.root.pem", TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<AkkaKvException>(() => client.PutAsync("key", "other"));
        await released.WaitForLineAsync("(CN=root) is not signed by a trusted CA", Limit);

        string Configure(string name, int port, string tls) => folder.Write($"{name}.conf", $$"""
            akkakv {
              node { name = {{name}}, data-directory = "{{folder[name]}}" }
              remote.port = {{port}}, http.port = 0, log-level = warning
              cluster { expect = 2, replicas = 2, partitions = 8, seed-nodes = ["127.0.0.1:{{ports[0]}}"] }
              {{tls}}
            }
            """);

        AkkaKvClient Connect(string certificate, TimeSpan timeout) => AkkaKvClient.Connect([$"127.0.0.1:{ports[0]}"], new AkkaKvClientOptions
        {
            Timeout = timeout,
            Tls = new PeerTls(PeerTls.ReadCertificate(folder[certificate]), PeerTls.ReadAuthorities(folder["ca.crt"]), []),
        });
    }
}
