using System.Security.Cryptography.X509Certificates;
using AkkaKv.Node.Tests;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class ReadyCommandTests
{
    [Fact]
    public async Task Stalled_handshake_should_be_retried_within_the_timeout()
    {
        using var authority = new TestAuthority();
        var (file, key) = authority.Write("n1");
        using var certificate = X509Certificate2.CreateFromPemFile(file, key);
        var connections = 0;
        await using var server = await FakeServer.OpenAsync(listen: options =>
        {
            options.Use(next => connection => Interlocked.Increment(ref connections) == 1 ? IgnoreAsync(connection) : next(connection));
            options.UseHttps(certificate, https => https.HandshakeTimeout = TimeSpan.FromMinutes(2));
        });
        server.FailFirst(context => context.Response.WriteAsync("""{"ready":true}"""));

        var run = await CliRun.Of("ready", "--timeout", "2m", "--server", server.Address.ToString(), "--ca", authority.File);

        Assert.Equal((ExitCode.Success, "", 2), (run.ExitCode, run.Error, connections));
    }

    private static async Task IgnoreAsync(ConnectionContext connection) =>
        await Task.Delay(Timeout.Infinite, connection.ConnectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
