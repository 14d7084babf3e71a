using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Xml;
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

    /// <param name="address">The bucket, prefix and service.</param>
    /// <param name="time">The clock.</param>
    /// <param name="transport">Sends the requests, and is owned by this object; null for the network.</param>
    public S3Target(S3Address address, TimeProvider time, HttpMessageHandler? transport = null)
    {
        (_address, _time) = (address, time);
        transport ??= new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            ConnectCallback = Protocol.SocketConnector.ConnectHttpAsync,
            SslOptions = address.Authorities is { } authorities ? new Access { Authorities = authorities }.ToTls() : new(),
        };
        var config = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            RetryMode = RequestRetryMode.Standard,
            MaxErrorRetry = Retries,
            // Many compatible services reject the SDK's trailing checksums, so uploads carry Content-MD5 instead.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            HttpClientFactory = new ClientFactory(new ErrorBuffer(transport)),
        };
        if (address.Endpoint is { } endpoint)
        {
            (config.ServiceURL, config.AuthenticationRegion) = (endpoint.AbsoluteUri, address.Region);
            config.ForcePathStyle = address.UsesPathStyle;
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(address.Region);
        }

        var credentials = new DeferredCredentials(address.Credentials, time);
        _client = address.Endpoint is null ? new AmazonS3Client(credentials, config) : new CompatibleS3Client(credentials, config);
    }

    public string Location => _address.ToString();

    public bool IsObjectStore => true;

    public async Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation)
    {
        var objects = new List<StoredObject>();
        var request = new ListObjectsV2Request { BucketName = _address.Bucket, Prefix = $"{_address.Prefix}{folder}/" };
        do
        {
            var page = await RunAsync("list", folder, token => ListPageAsync(request, token), cancellation);
            objects.AddRange((page.S3Objects ?? []).Select(ObjectOf));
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
            catch (AmazonS3Exception e) when (IsMissingObject(e))
            {
                return null;
            }
            catch (AmazonS3Exception e) when (e.ErrorCode == "InvalidObjectState")
            {
                throw new ArchivedObjectException(name);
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
            MD5Digest = DigestOf(content.Span),
            UseChunkEncoding = false,
        };
        return RunAsync("write", name, token => _client.PutObjectAsync(request, token), cancellation);
    }

    public Task DeleteAsync(string name, CancellationToken cancellation) => RunAsync("delete", name, async token =>
    {
        try
        {
            await _client.DeleteObjectAsync(_address.Bucket, _address.Prefix + name, token);
            return true;
        }
        catch (AmazonS3Exception e) when (IsMissingObject(e))
        {
            // Unlike Amazon S3, Google Cloud Storage reports a missing object, such as one that an earlier attempt has deleted.
            return false;
        }
    }, cancellation);

    public Task<IBackupLock> LockAsync(CancellationToken cancellation) => LeaseLock.AcquireAsync(this, _time, cancellation);

    public void Dispose() => _client.Dispose();

    private static bool IsMissingObject(AmazonS3Exception e) => e.StatusCode == HttpStatusCode.NotFound && e.ErrorCode != "NoSuchBucket";

    /// <summary>A bucket with Object Lock rejects uploads that have no checksum.</summary>
    [SuppressMessage("Security", "CA5351", Justification = "The S3 protocol requires MD5, which only detects corruption in transit.")]
    private static string DigestOf(ReadOnlySpan<byte> content) => Convert.ToBase64String(MD5.HashData(content));

    private StoredObject ObjectOf(S3Object listed)
    {
        var modified = listed.LastModified?.ToUniversalTime() ?? DateTimeOffset.MinValue;
        var isArchived = listed.StorageClass?.Value is "GLACIER" or "DEEP_ARCHIVE";
        return new StoredObject(listed.Key[_address.Prefix.Length..], listed.Size ?? 0, modified) { IsArchived = isArchived };
    }

    /// <summary>The SDK reads any successful response as a listing, which would make a wrong endpoint look like an empty target.</summary>
    private async Task<ListObjectsV2Response> ListPageAsync(ListObjectsV2Request request, CancellationToken cancellation)
    {
        var page = await _client.ListObjectsV2Async(request, cancellation);
        if (page is { Name: null, IsTruncated: null, KeyCount: null, S3Objects: null or [] }
            || page.S3Objects?.Exists(listed => !listed.Key.StartsWith(request.Prefix, StringComparison.Ordinal)) == true)
            throw new IOException("the response is not a listing of this prefix");
        return page is { IsTruncated: true, NextContinuationToken: null or "" }
            ? throw new IOException("the listing is incomplete, because the service does not support ListObjectsV2")
            : page;
    }

    private async Task<T> RunAsync<T>(string verb, string name, Func<CancellationToken, Task<T>> operation, CancellationToken cancellation)
    {
        using var timer = new CancellationTokenSource(OperationTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        try
        {
            // The SDK cannot cancel the fetching of credentials, and would report its failure as one of the S3 service.
            await _address.Credentials.GetAsync(_time, either.Token);
            return await operation(either.Token);
        }
        catch (Exception e) when (e is AmazonServiceException or AmazonClientException or HttpRequestException or IOException
            or XmlException or TimeoutException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new CliException(
                ExitCode.Failed, $"Cannot {verb} {Location}/{name}: {S3Failure.CauseOf(e)}.", S3Failure.NextStepAfter(e, _address),
                "TargetFailed");
        }
    }

    /// <summary>Lets the client be created before the source of its credentials is contacted.</summary>
    private sealed class DeferredCredentials(S3Credentials source, TimeProvider time) : AWSCredentials
    {
        public override ImmutableCredentials GetCredentials() => GetCredentialsAsync().GetAwaiter().GetResult();

        public override Task<ImmutableCredentials> GetCredentialsAsync() => source.GetAsync(time, CancellationToken.None);
    }

    /// <summary>
    /// Reads the body of an error before the SDK does. When requests were canceled while the SDK read their errors from the network, the
    /// next request on such a connection could miss its response, and wait until its timeout.
    /// </summary>
    private sealed class ErrorBuffer(HttpMessageHandler transport) : DelegatingHandler(transport)
    {
        private const int LimitBytes = 1024 * 1024;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            try
            {
                if (!response.IsSuccessStatusCode) await response.Content.LoadIntoBufferAsync(LimitBytes, cancellationToken);
                return response;
            }
            catch
            {
                response.Dispose();
                throw;
            }
        }
    }

    /// <summary>The SDK creates one client for each <see cref="AmazonS3Client"/>, and disposes it.</summary>
    private sealed class ClientFactory(HttpMessageHandler transport) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(transport) { Timeout = Timeout.InfiniteTimeSpan };

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

        public override string? GetConfigUniqueString(IClientConfig clientConfig) => null;
    }
}
