using System.Diagnostics;
using System.Security.Cryptography;
using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>SeaweedFS with one S3 bucket, in a sandbox on the pod network.</summary>
internal sealed class ObjectStore(Sandbox sandbox, string address) : IAsyncDisposable
{
    private const string Bucket = "backups";

    private readonly string _accessKey = RandomNumberGenerator.GetHexString(16);
    private readonly string _secretKey = RandomNumberGenerator.GetHexString(32);
    private Process? _server;

    public static string Target => $"s3://{Bucket}/akkakv";

    /// <summary>The variables that a client needs, as <c>NAME=VALUE</c>.</summary>
    public string[] Variables =>
    [
        $"AWS_ENDPOINT_URL=http://{address}:8333", $"AWS_ACCESS_KEY_ID={_accessKey}", $"AWS_SECRET_ACCESS_KEY={_secretKey}",
        "AWS_EC2_METADATA_DISABLED=true",
    ];

    public static async Task<ObjectStore> StartAsync(TestCluster cluster)
    {
        var sandbox = await Sandbox.CreateAsync("s3");
        try
        {
            var store = new ObjectStore(sandbox, await cluster.Network.ConnectAsync(sandbox));
            await store.RunAsync(cluster);
            return store;
        }
        catch
        {
            await sandbox.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await sandbox.DisposeAsync();
        _server?.Dispose();
    }

    private async Task RunAsync(TestCluster cluster)
    {
        var folder = cluster.CreateDirectory("s3");
        await File.WriteAllTextAsync(Path.Combine(folder, "identities.json"), $$"""
            {"identities":[{"name":"backup","actions":["Read","Write","List"],
              "credentials":[{"accessKey":"{{_accessKey}}","secretKey":"{{_secretKey}}"}]}]}
            """);
        // SeaweedFS creates sockets in /tmp, so it gets its own, and no DNS server.
        var script = $"""
            exec >'{cluster.Log.FileOf("s3")}' 2>&1
            set -e
            cd '{folder}'
            touch weed resolv.conf
            mount -n --bind '{ExternalPrograms.Find("weed")}' weed
            mount -n --bind resolv.conf /etc/resolv.conf
            mount -n --rbind . /tmp
            cd /tmp
            HOME=/tmp exec ./weed server -dir=/tmp -ip={address} -master.telemetry=false -master.volumeSizeLimitMB=16 -volume.max=32 \
              -s3 -s3.config=identities.json
            """;
        _server = Process.Start(Command.StartInfo("nsenter", [.. sandbox.EnterOptions, "unshare", "--mount", "--propagation=private", "sh", "-c", script]));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await cluster.UntilAsync("the bucket exists", async () =>
        {
            try
            {
                using var s3 = await http.GetAsync(new Uri($"http://{address}:8333/status"));
                // A bucket is a directory of the filer.
                using var created = await http.PostAsync(new Uri($"http://{address}:8888/buckets/{Bucket}/"), null);
                return created.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        });
    }
}
