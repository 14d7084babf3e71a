using System.Net;
using System.Runtime.InteropServices;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace AkkaKv.Cli;

/// <summary>
/// A prefix in an S3 bucket. It uses only GetObject, PutObject, DeleteObject and ListObjectsV2, which all compatible services support.
/// </summary>
internal sealed class S3Target : IBackupTarget
{
    private const int Retries = 4;

    /// <summary>The timeout for one operation, including retries. The SDK's own timeout does not cover asynchronous calls.</summary>
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromMinutes(5);

    private readonly S3Address _address;
    private readonly TimeProvider _time;
    private readonly AmazonS3Client _client;

    public S3Target(S3Address address, TimeProvider time)
    {
        (_address, _time) = (address, time);
        var config = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            RetryMode = RequestRetryMode.Standard,
            MaxErrorRetry = Retries,
            // Many compatible services reject the SDK's trailing checksums. Every file has its own.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (address.Endpoint is { } endpoint)
            (config.ServiceURL, config.AuthenticationRegion, config.ForcePathStyle) = (endpoint.AbsoluteUri, address.Region, true);
        else
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(address.Region);
        _client = new AmazonS3Client(address.Credentials, config);
    }

    public string Location => _address.ToString();

    public async Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation)
    {
        var objects = new List<StoredObject>();
        var request = new ListObjectsV2Request { BucketName = _address.Bucket, Prefix = $"{_address.Prefix}{folder}/" };
        do
        {
            var page = await RunAsync("list", folder, token => _client.ListObjectsV2Async(request, token), cancellation);
            objects.AddRange((page.S3Objects ?? []).Select(listed => new StoredObject(
                listed.Key[_address.Prefix.Length..], listed.Size ?? 0,
                listed.LastModified?.ToUniversalTime() ?? DateTimeOffset.MinValue)));
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);

        return objects;
    }

    public Task<byte[]?> ReadAsync(string name, int limitBytes, CancellationToken cancellation) => RunAsync("read", name, async token =>
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var response = await _client.GetObjectAsync(_address.Bucket, _address.Prefix + name, token);
                if (response.ContentLength < 0 || response.ContentLength > limitBytes)
                    throw new InvalidDataException($"it has {response.ContentLength:N0} bytes; expected at most {limitBytes:N0}");
                var content = GC.AllocateUninitializedArray<byte>((int)response.ContentLength);
                await response.ResponseStream.ReadExactlyAsync(content, token);
                return (byte[]?)content;
            }
            catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound && e.ErrorCode != "NoSuchBucket")
            {
                return null;
            }
            catch (IOException) when (attempt < Retries)
            {
                // The SDK does not retry if the connection fails while the body is being read.
            }
        }
    }, cancellation);

    public Task WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        var bytes = MemoryMarshal.TryGetArray(content, out var array) ? array : content.ToArray();
        var request = new PutObjectRequest
        {
            BucketName = _address.Bucket,
            Key = _address.Prefix + name,
            InputStream = new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false),
            ContentType = "application/octet-stream",
            UseChunkEncoding = false,
        };
        return RunAsync("write", name, token => _client.PutObjectAsync(request, token), cancellation);
    }

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        RunAsync("delete", name, token => _client.DeleteObjectAsync(_address.Bucket, _address.Prefix + name, token), cancellation);

    public Task<IBackupLock> LockAsync(CancellationToken cancellation) => LeaseLock.AcquireAsync(this, _time, cancellation);

    public void Dispose() => _client.Dispose();

    private async Task<T> RunAsync<T>(string verb, string name, Func<CancellationToken, Task<T>> operation, CancellationToken cancellation)
    {
        using var timer = new CancellationTokenSource(OperationTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        try
        {
            return await operation(either.Token);
        }
        catch (Exception e) when (e is AmazonServiceException or AmazonClientException or HttpRequestException or IOException
            or TimeoutException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            var nextStep = e switch
            {
                AmazonS3Exception { ErrorCode: "NoSuchBucket" } => "Create the bucket first.",
                AmazonS3Exception { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } =>
                    "Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and their rights to list, read, write and delete objects.",
                _ => "Check AWS_ENDPOINT_URL and AWS_REGION, and that the service is running.",
            };
            var cause = e is OperationCanceledException ? "the request timed out" : e.Message.TrimEnd('.');
            throw new CliException(ExitCode.Failed, $"Cannot {verb} {Location}/{name}: {cause}.", nextStep, "TargetFailed");
        }
    }
}
