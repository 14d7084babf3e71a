using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>What a backup stores in addition to the keys, as of a moment on a node's clock.</summary>
internal sealed record ClusterMetadata(DateTimeOffset Time, byte[] EncodedRing, RingDocument Ring, ulong MinimumFencingToken)
{
    /// <summary>The latest restore, whose state may be "none"; null if it cannot be read.</summary>
    public RestoreResponse? Restore { get; init; }
}

/// <summary>The cluster as a backup sees it. Failures throw <see cref="CliException"/>. Thread-safe.</summary>
internal interface IBackupSource
{
    /// <param name="cluster">The cluster that the node must belong to; null for any.</param>
    /// <param name="cancellation">Cancels the request.</param>
    Task<ClusterMetadata> DescribeAsync(Guid? cluster, CancellationToken cancellation);

    /// <summary>Returns an <see cref="ExportedRange"/>, followed by the entries that differ from the encoded digests.</summary>
    Task<ReadOnlyMemory<byte>> ExportAsync(
        Guid cluster, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation);

    /// <summary>Returns the cluster's latest restore.</summary>
    Task<RestoreResponse> ReadRestoreAsync(CancellationToken cancellation);

    /// <summary>Updates the cluster's status and metrics.</summary>
    Task RecordAsync(BackupManifest manifest, CancellationToken cancellation);
}

/// <summary>Calls the backup routes, and retries on other servers.</summary>
/// <param name="client">The connection.</param>
/// <param name="timeout">The timeout for one request, including retries.</param>
internal sealed class BackupClient(KvClient client, TimeSpan timeout) : IBackupSource
{
    /// <summary>Long, because a busy node throttles exports.</summary>
    private static readonly TimeSpan ExportAttemptLimit = TimeSpan.FromSeconds(45);

    public async Task<ClusterMetadata> DescribeAsync(Guid? cluster, CancellationToken cancellation)
    {
        var metadata = ReadMetadata(await SendAsync(Post("metadata", cluster), cancellation));
        try
        {
            return metadata with { Restore = await ReadRestoreAsync(cancellation) };
        }
        catch (CliException)
        {
            // The state needs a quorum of its owners, which a backup may not. The ring shows whether there has ever been a restore.
            return metadata with { Restore = metadata.Ring.Features.Contains(NodeFeature.Restore) ? null : new RestoreResponse() };
        }
    }

    private static ClusterMetadata ReadMetadata(KvResponse response)
    {
        var metadata = AdminQuery.Read<BackupMetadataResponse>(response);
        try
        {
            var ring = Convert.FromBase64String(metadata.Ring);
            var minimumToken = ulong.Parse(metadata.MinimumFencingToken, CultureInfo.InvariantCulture);
            return new ClusterMetadata(metadata.Time, ring, RingCodec.Decode(ring), minimumToken);
        }
        catch (Exception e) when (e is FormatException or OverflowException or InvalidDataException)
        {
            throw CliException.BadResponse(response.Server, new FormatException(e.Message, e));
        }
    }

    public async Task<ReadOnlyMemory<byte>> ExportAsync(
        Guid cluster, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation)
    {
        var request = Post("export", cluster, string.Create(CultureInfo.InvariantCulture, $"&first={first}&last={last}")) with
        {
            // An aborted attempt may still be reading its body when the caller reuses the buffer.
            Body = known.ToArray(),
            ContentType = "application/octet-stream",
            AttemptLimit = ExportAttemptLimit,
        };
        return (await SendAsync(request, cancellation)).Body;
    }

    public Task<RestoreResponse> ReadRestoreAsync(CancellationToken cancellation) =>
        RestoreApi.ReadLatestAsync(client, timeout, cancellation);

    public Task RecordAsync(BackupManifest manifest, CancellationToken cancellation) => SendAsync(
        Post("record", manifest.ClusterId) with
        {
            ContentType = "application/json",
            Body = ApiJson.Serialize(new LastBackupInfo
            {
                Id = manifest.Id,
                StartedAt = manifest.StartedAt,
                CompletedAt = manifest.CompletedAt!.Value,
                Keys = manifest.Keys,
                Bytes = manifest.StoredBytes,
                IsIncremental = manifest.ParentId is not null,
            }),
        },
        cancellation);

    private static KvRequest Post(string verb, Guid? cluster, string query = "") =>
        new() { Method = HttpMethod.Post, Target = $"/cluster/backup:{verb}{(cluster is null ? "" : $"?cluster={cluster}")}{query}" };

    private async Task<KvResponse> SendAsync(KvRequest request, CancellationToken cancellation)
    {
        try
        {
            var response = await client.SendAsync(request, timeout, cancellation);
            return response.IsSuccess ? response : throw AdminQuery.Refusal(response);
        }
        catch (CliException e) when (e.Error == "BackupIncomplete")
        {
            throw new CliException(
                ExitCode.Unavailable, $"The backup cannot be completed. {e.Message}",
                "Check the nodes with `akkakv status`, and run the backup again to resume it.", e.Error);
        }
    }
}
