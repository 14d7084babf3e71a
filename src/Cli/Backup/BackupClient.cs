using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>What a backup stores in addition to the keys, as of a moment on a node's clock.</summary>
internal sealed record ClusterMetadata(DateTimeOffset Time, byte[] EncodedRing, RingDocument Ring, ulong MinimumFencingToken)
{
    /// <summary>The latest restore, whose state may be "none"; null if it cannot be read.</summary>
    public RestoreResponse? Restore { get; init; }

    /// <summary>The time since the node started.</summary>
    public TimeSpan Uptime { get; init; }

    /// <summary>The cluster's <see cref="BackupMarks"/>.</summary>
    public IReadOnlyList<string> Marks { get; init; } = [];

    /// <summary>True if the cluster has several data centers.</summary>
    public bool SpansDataCenters { get; init; }

    /// <summary>The scope of a backup that begins now; null for a complete backup.</summary>
    public LocalScope? Local { get; init; }

    /// <exception cref="CliException">The node belongs to another cluster.</exception>
    public void RequireId(Guid clusterId)
    {
        if (Ring.ClusterId == clusterId) return;
        throw new CliException(ExitCode.Failed, "A server belongs to another cluster.", "Use one cluster's servers.", "WrongCluster");
    }
}

/// <summary>The cluster as a backup sees it. Failures throw <see cref="CliException"/>. Thread-safe.</summary>
internal interface IBackupSource
{
    /// <param name="backup">A backup whose cluster and snapshot the node must confirm; null for none.</param>
    /// <param name="cancellation">Cancels the request.</param>
    Task<ClusterMetadata> DescribeAsync(BackupManifest? backup, CancellationToken cancellation);

    /// <summary>Returns the ID of a new snapshot, or null while another backup is running.</summary>
    Task<ulong?> TryBeginSnapshotAsync(Guid cluster, CancellationToken cancellation);

    Task RenewSnapshotAsync(BackupManifest backup, CancellationToken cancellation);

    Task EndSnapshotAsync(BackupManifest backup, CancellationToken cancellation);

    /// <summary>Lists a backup as running, or renews that. False if its entry is gone; null if the list is unavailable.</summary>
    Task<bool?> HoldAsync(BackupManifest backup, bool isRenewal, CancellationToken cancellation);

    Task ReleaseAsync(BackupManifest backup, CancellationToken cancellation);

    /// <summary>Returns an <see cref="ExportedRange"/>, followed by the entries and states that differ from the known states.</summary>
    Task<ReadOnlyMemory<byte>> ExportChangesAsync(
        BackupManifest backup, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation);

    /// <summary>Returns an <see cref="ExportedHashes"/> with at most that many nodes.</summary>
    Task<ReadOnlyMemory<byte>> ExportHashesAsync(
        BackupManifest backup, ulong first, ulong last, int nodes, CancellationToken cancellation);

    /// <summary>Like <see cref="ExportChangesAsync"/>, but needs no quorum, and begins with an <see cref="ExportGap"/>.</summary>
    /// <remarks>If <paramref name="isUnconfirmed"/> is true, it needs neither majorities nor the snapshot.</remarks>
    Task<ReadOnlyMemory<byte>> ExportPartialAsync(
        BackupManifest backup, TokenSpan range, ReadOnlyMemory<byte> known, bool isUnconfirmed, CancellationToken cancellation);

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

    /// <summary>True to take a local backup even if no other data center is down.</summary>
    public bool PrefersLocal { get; init; }

    public async Task<ClusterMetadata> DescribeAsync(BackupManifest? backup, CancellationToken cancellation)
    {
        var metadata = ReadMetadata(await SendAsync(Post("metadata", QueryOf(backup)), cancellation));
        if ((backup is null ? metadata.Local : backup.Local) is { HasMajority: false }) return WithoutRestoreState(metadata);
        try
        {
            return metadata with { Restore = await RestoreApi.ReadLatestAsync(client, timeout, isOptional: true, cancellation) };
        }
        catch (CliException)
        {
            return WithoutRestoreState(metadata);
        }
    }

    /// <summary>The state needs a quorum of its owners, which a backup may not. The ring shows if there has ever been a restore.</summary>
    private static ClusterMetadata WithoutRestoreState(ClusterMetadata metadata) =>
        metadata with { Restore = metadata.Ring.Features.Contains(NodeFeature.Restore) ? null : new RestoreResponse() };

    private static LocalScope ScopeOf(LocalBackupInfo local, DateTimeOffset now) =>
        new(local.DataCenter, local.Mode) { CaughtUpTo = local.LagMs is { } lag ? now.AddMilliseconds(-lag) : null };

    private ClusterMetadata ReadMetadata(KvResponse response)
    {
        var metadata = AdminQuery.Read<BackupMetadataResponse>(response);
        try
        {
            var ring = Convert.FromBase64String(metadata.Ring);
            var minimumToken = ulong.Parse(metadata.MinimumFencingToken, CultureInfo.InvariantCulture);
            return new ClusterMetadata(metadata.Time, ring, RingCodec.Decode(ring), minimumToken)
            {
                Uptime = TimeSpan.FromMilliseconds(metadata.UptimeMs),
                Marks = metadata.Marks ?? [],
                SpansDataCenters = metadata.Local is not null,
                Local = metadata.Local is { } local && (local.IsRequired || PrefersLocal) ? ScopeOf(local, metadata.Time) : null,
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException or InvalidDataException)
        {
            throw CliException.BadResponse(response.Server, new FormatException(e.Message, e));
        }
    }

    public async Task<ulong?> TryBeginSnapshotAsync(Guid cluster, CancellationToken cancellation)
    {
        try
        {
            var response = await SendAsync(Post("begin", $"cluster={cluster}"), cancellation);
            return ulong.TryParse(AdminQuery.Read<BackupSnapshotResponse>(response).Snapshot, CultureInfo.InvariantCulture, out var id)
                ? id
                : throw CliException.BadResponse(response.Server, new FormatException("The snapshot's ID is invalid."));
        }
        catch (CliException e) when (e.Error == BackupErrors.SnapshotBusy)
        {
            return null;
        }
    }

    public Task RenewSnapshotAsync(BackupManifest backup, CancellationToken cancellation) =>
        SendAsync(Post("renew", QueryOf(backup)), cancellation);

    public Task EndSnapshotAsync(BackupManifest backup, CancellationToken cancellation) =>
        SendAsync(Post("end", QueryOf(backup)), cancellation);

    public async Task<bool?> HoldAsync(BackupManifest backup, bool isRenewal, CancellationToken cancellation)
    {
        var request = Post("hold", $"{HoldQueryOf(backup)}&renew={(isRenewal ? "true" : "false")}");
        return AdminQuery.Read<BackupHoldResponse>(await SendAsync(request, cancellation)).Held;
    }

    public Task ReleaseAsync(BackupManifest backup, CancellationToken cancellation) =>
        SendAsync(Post("release", HoldQueryOf(backup)), cancellation);

    public Task<ReadOnlyMemory<byte>> ExportChangesAsync(
        BackupManifest backup, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation) =>
        SendExportAsync(Post("changes", RangeQueryOf(backup, first, last)), known, cancellation);

    public Task<ReadOnlyMemory<byte>> ExportHashesAsync(
        BackupManifest backup, ulong first, ulong last, int nodes, CancellationToken cancellation) =>
        SendExportAsync(Post("hashes", $"{RangeQueryOf(backup, first, last)}&nodes={nodes}"), known: default, cancellation);

    public Task<ReadOnlyMemory<byte>> ExportPartialAsync(
        BackupManifest backup, TokenSpan range, ReadOnlyMemory<byte> known, bool isUnconfirmed, CancellationToken cancellation)
    {
        var query = $"{RangeQueryOf(backup, range.First, range.Last)}&unconfirmed={(isUnconfirmed ? "true" : "false")}";
        return SendExportAsync(Post("partial", query), known, cancellation);
    }

    private static string RangeQueryOf(BackupManifest backup, ulong first, ulong last) => string.Create(
        CultureInfo.InvariantCulture, $"{QueryOf(backup)}&backup={backup.Id}-{backup.StartedAt.UtcTicks}&first={first}&last={last}");

    private async Task<ReadOnlyMemory<byte>> SendExportAsync(KvRequest request, ReadOnlyMemory<byte> known, CancellationToken cancellation)
    {
        request = request with
        {
            // An aborted attempt may still be reading its body when the caller reuses the buffer.
            Body = known.ToArray(),
            ContentType = "application/octet-stream",
            AttemptLimit = ExportAttemptLimit,
        };
        return (await SendAsync(request, cancellation)).Body;
    }

    public Task<RestoreResponse> ReadRestoreAsync(CancellationToken cancellation) =>
        RestoreApi.ReadLatestAsync(client, timeout, isOptional: false, cancellation);

    public Task RecordAsync(BackupManifest manifest, CancellationToken cancellation) => SendAsync(
        Post("record", $"cluster={manifest.ClusterId}") with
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
                Marks = manifest.HashEpoch is { } epoch ? [BackupMarks.Of(epoch, manifest.Id)] : null,
            }),
        },
        cancellation);

    /// <summary>The node requires a snapshot, which is 0 for none.</summary>
    private static string QueryOf(BackupManifest? backup)
    {
        if (backup is null) return "snapshot=0";
        var query = $"cluster={backup.ClusterId}&snapshot={backup.SnapshotId}";
        return backup.Local is null ? query : $"{query}{QueryOf(backup.Local)}&since={backup.StartedAt.ToUnixTimeMilliseconds()}";
    }

    private static string QueryOf(LocalScope? local) =>
        local is null ? "" : $"&dataCenter={Uri.EscapeDataString(local.DataCenter)}&mode={Uri.EscapeDataString(local.Mode)}";

    private static string HoldQueryOf(BackupManifest backup) => $"cluster={backup.ClusterId}&id={backup.HoldId}{QueryOf(backup.Local)}";

    private static KvRequest Post(string verb, string query) =>
        new() { Method = HttpMethod.Post, Target = $"/cluster/backup:{verb}?{query}" };

    private async Task<KvResponse> SendAsync(KvRequest request, CancellationToken cancellation)
    {
        try
        {
            var response = await client.SendAsync(request, timeout, cancellation);
            return response.IsSuccess ? response : throw AdminQuery.Refusal(response);
        }
        catch (CliException e) when (e.Error == BackupErrors.Incomplete)
        {
            throw new CliException(
                ExitCode.Unavailable, $"The backup cannot be completed. {e.Message}",
                "Check the nodes with `akkakv status`, and run the backup again to resume it.", e.Error);
        }
    }
}
