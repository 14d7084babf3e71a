using System.Globalization;
using AkkaKv.Testing;
using Amazon.Runtime;
using Amazon.S3;

namespace AkkaKv.Cli.Tests;

/// <summary>A private SeaweedFS server on loopback, with an S3 gateway that checks signatures and has one bucket.</summary>
internal sealed class SeaweedServer : IAsyncDisposable
{
    public const string Program = "weed";
    public const string Bucket = "backups";

    private const string AccessKey = "tester";
    private const string SecretKey = "secret-for-tests";

    private readonly TemporaryFolder _folder = new();
    private readonly ChildProcess _process;

    private SeaweedServer()
    {
        // The SDK must not look for credentials or a region at the instance metadata address.
        System.Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var port = LoopbackPorts.Reserve(8);
        var identities = _folder.Write("s3.json", $$"""
            {"identities":[{"name":"tester","credentials":[{"accessKey":"{{AccessKey}}","secretKey":"{{SecretKey}}"}],"actions":["Admin"]}]}
            """);
        string[] listeners = ["s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"];
        _process = new ChildProcess(
        [
            Program, "-logtostderr", "server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
            "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0", "-s3.port.iceberg=0", $"-dir={_folder.Path}",
            $"-s3.config={identities}", $"-s3.localSocket={_folder["s3.sock"]}", $"-filer.localSocket={_folder["filer.sock"]}",
            .. listeners.Select((listener, index) => string.Create(CultureInfo.InvariantCulture, $"-{listener}={port + index}")),
        ], _folder.Path);
        Environment = new()
        {
            ["AWS_ACCESS_KEY_ID"] = AccessKey,
            ["AWS_SECRET_ACCESS_KEY"] = SecretKey,
            ["AWS_REGION"] = "us-east-1",
            ["AWS_ENDPOINT_URL"] = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}"),
            ["AWS_EC2_METADATA_DISABLED"] = "true",
        };
    }

    /// <summary>The variables that configure the CLI for this server.</summary>
    public Dictionary<string, string?> Environment { get; }

    public static async Task<SeaweedServer> StartAsync()
    {
        var server = new SeaweedServer();
        try
        {
            using var client = new AmazonS3Client(
                new BasicAWSCredentials(AccessKey, SecretKey),
                new AmazonS3Config { ServiceURL = server.Environment["AWS_ENDPOINT_URL"], ForcePathStyle = true, MaxErrorRetry = 0 });
            await Eventually.HoldsAsync(() => TryCreateBucketAsync(client), () => $"SeaweedFS starts. {server._process.Log}");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Dispose();
    }

    private static async Task<bool> TryCreateBucketAsync(AmazonS3Client client)
    {
        try
        {
            await client.PutBucketAsync(Bucket);
            return true;
        }
        catch (Exception e) when (e is AmazonServiceException or HttpRequestException or IOException)
        {
            return false;
        }
    }
}
