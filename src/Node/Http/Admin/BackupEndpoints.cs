using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>The routes behind <c>akkakv backup create</c>. All need an administrator, as a backup has all keys and hashes.</summary>
internal static class BackupEndpoints
{
    /// <summary>Enough for two concurrent backups. This bounds the memory that exports use.</summary>
    private const int ExportLimit = 8;

    private const int RecordLimitBytes = 1024;

    /// <summary>An owner that does not respond must not delay a backup. The other owners have the marks too.</summary>
    private static readonly TimeSpan MarksTimeout = TimeSpan.FromSeconds(1);

    public static ApiParameter ClusterId => new("cluster", "The expected cluster ID. Other clusters respond with 409.");

    private static ApiParameter Snapshot =>
        Required("snapshot", "The backup's snapshot, or 0 for none. The response is 409 if it is lost.");

    private static ApiParameter Backup => new(
        "backup", "A unique name of letters, digits and hyphens, chosen after the backup began. With it, each member is asked only once "
            + "for its stray copies.");

    private static ApiParameter Unconfirmed => new("unconfirmed", "If true, the export needs neither majorities nor the snapshot.");

    /// <summary>Creates the routes for one node, with their own limit on concurrent exports.</summary>
    public static HttpRoute[] CreateRoutes()
    {
        var slots = new SemaphoreSlim(ExportLimit);
        return
        [
            Step("metadata", DescribeAsync, () => ApiOperation.Returning<BackupMetadataResponse>(
                "backupMetadata", "Get the ring and the time for a backup", ClusterId, Snapshot,
                LocalBackups.DataCenter, LocalBackups.Mode, LocalBackups.Since)),
            Step("begin", BeginAsync, () => ApiOperation.Returning<BackupSnapshotResponse>(
                "beginSnapshot", "Begin the snapshot of a backup, unless another backup is running", ClusterId)),
            Step("renew", RenewAsync, () => ApiOperation.Returning<BackupSnapshotResponse>(
                "renewSnapshot", "Renew the snapshot of a backup", Snapshot, ClusterId)),
            Step("end", EndAsync, () => ApiOperation.Returning<BackupSnapshotResponse>(
                "endSnapshot", "End the snapshot of a backup", Snapshot, ClusterId)),
            Step("hold", BackupHoldEndpoints.HoldAsync, BackupHoldEndpoints.DescribeHold),
            Step("release", BackupHoldEndpoints.ReleaseAsync, BackupHoldEndpoints.DescribeRelease),
            Step("export", (http, node) => ExportAsync(http, node, slots, hasStates: false), () => DescribeExport(
                "exportRange", "Export the keys of a token range for a backup", "digests")) with { IsTransfer = true },
            Step("changes", (http, node) => ExportAsync(http, node, slots, hasStates: true), () => DescribeExport(
                "exportChanges", "Export a token range for a backup, without reading unchanged keys", "states")) with { IsTransfer = true },
            Step("partial", (http, node) => PartialAsync(http, node, slots), DescribePartial) with { IsTransfer = true },
            Step("hashes", (http, node) => HashesAsync(http, node, slots), DescribeHashes) with { IsTransfer = true },
            Step("record", (http, node) => RecordAsync(http, node.Backups, node.Context.Time), () => ApiOperation.Returning<LastBackupInfo>(
                "recordBackup", "Record a successful backup for the status and metrics", ClusterId)
                with { Body = ApiContent.Json<LastBackupInfo>() }),
        ];
    }

    private static ApiOperation DescribeExport(string id, string summary, string listed) => new(
        id, summary,
        [
            Required("first", "The first token, in decimal."), Required("last", "The last token, in decimal."), ClusterId, Snapshot,
            Backup, LocalBackups.DataCenter, LocalBackups.Mode, LocalBackups.Since,
        ],
        new(200, "A header and the changed entries. The response may end before the last token.", ApiContent.Binary),
        ApiResult.Error(503, "Acknowledged writes could be missing, because too many nodes cannot be read."))
    {
        Details = $"The body lists the {listed} of the previous backup, and is empty for a full backup.",
        Body = ApiContent.Binary,
    };

    private static ApiOperation DescribePartial() => new(
        "exportPartial", "Export a token range for a backup from the nodes that can be read",
        [
            Required("first", "The first token, in decimal."), Required("last", "The last token, in decimal."), Snapshot,
            ClusterId, Backup, Unconfirmed, LocalBackups.DataCenter, LocalBackups.Mode, LocalBackups.Since,
        ],
        new(200, "The nodes that may hold missing writes, a header and the changed entries.", ApiContent.Binary),
        ApiResult.Error(503, "Strong keys or the snapshot lack a majority."))
    {
        Details = "The body lists the states of the previous backup, and is empty for a full backup.",
        Body = ApiContent.Binary,
    };

    private static ApiOperation DescribeHashes() => new(
        "exportHashes", "Get the Merkle tree nodes of a token range, to find the parts that a backup need not export",
        [
            Required("first", "The first token, in decimal."), Required("last", "The last token, in decimal."),
            Required("nodes", "The most tree nodes to return.", ApiType.Integer), Snapshot, ClusterId,
            Backup, LocalBackups.DataCenter, LocalBackups.Mode, LocalBackups.Since,
        ],
        new(200, "A header and the hashes. The response may end before the last token.", ApiContent.Binary),
        ApiResult.Error(503, "Acknowledged writes could be missing, because too many nodes cannot be read."));

    private static HttpRoute Step(string verb, NodeHandler handler, Func<ApiOperation> describe) =>
        new($"POST /cluster/backup:{verb}", RouteRule.Admin, (http, node) => HandleAsync(http, node, handler), describe);

    private static Task HandleAsync(HttpContext http, NodeParts node, NodeHandler handler)
    {
        var ring = node.RequireActiveRing();
        if (ring.MemberOf(node.Context.Self) is not { IsPresent: true }) throw node.NotReadyError();
        // A client that fails over between servers must not mix the keys of two clusters.
        var expected = http.Request.Query["cluster"].ToString();
        return expected.Length > 0 && !(Guid.TryParse(expected, out var id) && id == ring.Document.ClusterId)
            ? HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, ApiJson.Error(
                "WrongCluster", $"{node.Context.Settings.Name} belongs to another cluster. Use the servers of one cluster only."))
            : RunAsync(http, node, handler);
    }

    private static async Task RunAsync(HttpContext http, NodeParts node, NodeHandler handler)
    {
        try
        {
            await handler(http, node).ConfigureAwait(false);
        }
        catch (SnapshotException e) when (e.Error != BackupErrors.Incomplete)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, ApiJson.Error(e.Error, e.Message)).ConfigureAwait(false);
        }
        catch (ExportException e) when (e.IsIsolationLost)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, ApiJson.Error(BackupErrors.IsolationLost, e.Message))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is ExportException or SnapshotException)
        {
            http.Response.Headers.RetryAfter = "1";
            await HttpDoor.JsonAsync(http, StatusCodes.Status503ServiceUnavailable, ApiJson.Error(BackupErrors.Incomplete, e.Message))
                .ConfigureAwait(false);
        }
    }

    /// <summary>A backup calls this first without the cluster's ID, and with it before it commits its manifest.</summary>
    private static async Task DescribeAsync(HttpContext http, NodeParts node)
    {
        var (snapshot, time, ring) = (SnapshotOf(http), node.Context.Time.GetUtcNow(), node.Context.Ring!.Document);
        if (LocalBackups.ExportOf(http, node) is { ReadsLocalOwnersOnly: true } local)
        {
            LocalBackups.CheckIsolation(http, node, local);
        }
        else if (snapshot > 0 || http.Request.Query["cluster"].ToString().Length > 0)
        {
            await StepAsync(http, node, snapshots => snapshots.ConfirmAsync(snapshot)).ConfigureAwait(false);
        }

        await node.Backups.LastBackup.RefreshAsync().WaitAsync(MarksTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await HttpDoor.OkAsync(http, new BackupMetadataResponse
        {
            Time = time,
            Ring = Convert.ToBase64String(RingCodec.Encode(WithoutSecret(ring))),
            MinimumFencingToken = node.Context.Settings.MinimumFencingToken.ToString(CultureInfo.InvariantCulture),
            UptimeMs = (long)node.Context.Uptime.TotalMilliseconds,
            Marks = node.Backups.LastBackup.Marks,
            Local = LocalBackups.Describe(node),
        }).ConfigureAwait(false);
    }

    private static Task BeginAsync(HttpContext http, NodeParts node) =>
        RespondAsync(http, StepAsync(http, node, snapshots => snapshots.BeginAsync()));

    private static Task RenewAsync(HttpContext http, NodeParts node) =>
        RespondAsync(http, CheckAsync(http, node, SnapshotOf(http)));

    private static Task EndAsync(HttpContext http, NodeParts node)
    {
        var id = SnapshotOf(http);
        return RespondAsync(http, StepAsync(http, node, async snapshots => await snapshots.TryEndAsync(id).ConfigureAwait(false)
            ? id
            : throw new ExportException("The snapshot's replicas are unavailable. Try again, or let it expire.")));
    }

    private static Task<ulong> CheckAsync(HttpContext http, NodeParts node, ulong snapshot) =>
        StepAsync(http, node, snapshots => snapshots.RenewAsync(snapshot));

    private static Task<T> StepAsync<T>(HttpContext http, NodeParts node, Func<BackupSnapshots, Task<T>> step) =>
        node.Transactions.SnapshotAsync(step, http.RequestAborted);

    private static async Task RespondAsync(HttpContext http, Task<ulong> snapshot)
    {
        var id = (await snapshot.ConfigureAwait(false)).ToString(CultureInfo.InvariantCulture);
        await HttpDoor.OkAsync(http, new BackupSnapshotResponse { Snapshot = id }).ConfigureAwait(false);
    }

    private static RingDocument WithoutSecret(RingDocument ring) => ring with { ContextKey = [.. new byte[ring.ContextKey.Length]] };

    private static Task HashesAsync(HttpContext http, NodeParts node, SemaphoreSlim slots)
    {
        return int.TryParse(http.Request.Query["nodes"].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var nodes)
            && nodes is > 0 and <= TreeNodes.Limit
            ? ExportAsync(http, node, slots, hasStates: false, nodes)
            : throw new BadHttpInput($"'nodes' must be from 1 to {TreeNodes.Limit}.");
    }

    private static Task PartialAsync(HttpContext http, NodeParts node, SemaphoreSlim slots)
    {
        var tolerance = http.Request.Query["unconfirmed"].ToString() switch
        {
            "true" => ExportTolerance.Unconfirmed,
            "false" or "" => ExportTolerance.UnreadableMembers,
            _ => throw new BadHttpInput("'unconfirmed' must be true or false."),
        };
        return ExportAsync(http, node, slots, hasStates: true, tolerance: tolerance);
    }

    private static async Task ExportAsync(
        HttpContext http, NodeParts node, SemaphoreSlim slots, bool hasStates, int? hashedNodes = null,
        ExportTolerance tolerance = ExportTolerance.None)
    {
        var backup = BackupNameOf(http);
        var snapshot = SnapshotOf(http);
        var range = new TokenRange(TokenOf(http, "first"), TokenOf(http, "last"));
        if (range.First > range.Last) throw new BadHttpInput("'first' must not be greater than 'last'.");
        var local = LocalBackups.ExportOf(http, node);
        if (!await slots.WaitAsync(TimeSpan.Zero).ConfigureAwait(false))
            throw new BadHttpInput(node.Context.Meters.Refuse(Overloaded.Of(OverloadReason.Backups, 1_000)));
        try
        {
            var known = await ReadKnownAsync(http, range, hasStates).ConfigureAwait(false);
            var request = new ExportRequest(range, snapshot, known)
            {
                WantsStates = hasStates,
                HashedNodes = hashedNodes,
                Local = local,
                Backup = backup,
                Tolerance = tolerance,
            };
            await node.Backups.Export!.RunAsync(request, async body =>
            {
                if (local is { ReadsLocalOwnersOnly: true }) LocalBackups.CheckIsolation(http, node, local);
                if (request.NeedsMajorities) await CheckAsync(http, node, snapshot).ConfigureAwait(false);
                CacheHeaders.Add(http);
                http.Response.ContentType = "application/octet-stream";
                await ResponseBody.SendAsync(http, body).ConfigureAwait(false);
            }, http.RequestAborted).ConfigureAwait(false);
        }
        finally
        {
            slots.Release();
        }
    }

    /// <summary>Bypasses admission control, which would mistake a throttled export for an overloaded node.</summary>
    private static async Task<TokenState[]> ReadKnownAsync(HttpContext http, TokenRange range, bool hasStates)
    {
        const int LimitBytes = ExportedRange.MaximumKnownBytes;
        var (item, itemBytes) = hasStates ? ("state", TokenState.Bytes) : ("digest", EntryDigest.Bytes);
        if (UnsupportedContentEncoding.Of(http.Request) is { } encoded) throw new BadHttpInput(encoded);
        using var buffers = new ExportBuffers();
        var body = buffers.Take((int)Math.Min(http.Request.ContentLength ?? LimitBytes, LimitBytes) + 1);
        var length = await http.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, http.RequestAborted)
            .ConfigureAwait(false);
        if (length > LimitBytes) throw new BadHttpInput($"The body has more than {LimitBytes / itemBytes} {item}s.");
        try
        {
            var known = hasStates
                ? TokenState.ReadAll(body.Span[..length])
                : Array.ConvertAll(EntryDigest.ReadAll(body.Span[..length]), TokenState.Of);
            return known.All(state => range.Contains(new Token(state.Token)))
                ? known
                : throw new BadHttpInput($"The body has a {item} outside the requested range.");
        }
        catch (InvalidDataException e)
        {
            throw new BadHttpInput($"The body is invalid: {e.Message}.");
        }
    }

    private static async Task RecordAsync(HttpContext http, BackupHandle backups, TimeProvider time)
    {
        var body = await RequestBody.ReadAsync(http.Request, RecordLimitBytes, (_, _) => new BadRequest("The body is too large."))
            .ConfigureAwait(false);
        var backup = ReadBackup(body, time.GetUtcNow());
        // Under a keep-concurrent rule, a put without the current context would add a sibling each time.
        var reply = await HttpDoor.AskAsync(http, new Get(LastBackup.Key) { IsFromNode = true }, null).ConfigureAwait(false);
        if (reply is not RequestFailure)
        {
            var context = (reply as Found)?.Context ?? ((NotFound)reply).Context;
            var earlier = reply is Found found ? found.Versions.SelectMany(version => LastBackup.MarksIn(version.Value)) : [];
            backup = backup with { Marks = BackupMarks.Latest([.. earlier, .. backup.Marks ?? []]) };
            var put = new Put(LastBackup.Key, ApiJson.Serialize(backup)) { IsFromNode = true, Context = context };
            reply = await HttpDoor.AskAsync(http, put, null).ConfigureAwait(false);
        }

        if (reply is RequestFailure failure) throw new BadHttpInput(failure);
        backups.LastBackup.Note(backup);
        await HttpDoor.OkAsync(http, backups.LastBackup.Latest!).ConfigureAwait(false);
    }

    private static LastBackupInfo ReadBackup(byte[] body, DateTimeOffset now)
    {
        try
        {
            var backup = ApiJson.Deserialize<LastBackupInfo>(body);
            if (backup is not { Keys: >= 0, Bytes: >= 0 } || !BackupIdText.IsValid(backup.Id))
                throw new BadHttpInput("'id' must be 1 to 64 letters, digits and hyphens, and 'keys' and 'bytes' must not be negative.");
            if (backup.Marks?.All(BackupIdText.IsValid) == false)
                throw new BadHttpInput("Each of the 'marks' must be 1 to 64 letters, digits and hyphens.");
            // A time in the future would silence the alert.
            return backup.StartedAt > DateTimeOffset.UnixEpoch && backup.StartedAt <= now.AddMinutes(1)
                ? backup with { AgeSeconds = 0 }
                : throw new BadHttpInput("'startedAt' must be a time in the past.");
        }
        catch (FormatException e)
        {
            throw new BadHttpInput($"The body is invalid: {e.Message}");
        }
    }

    private static string? BackupNameOf(HttpContext http) => http.Request.Query["backup"].ToString() switch
    {
        "" => null,
        var name when BackupIdText.IsValid(name) => name,
        _ => throw new BadHttpInput("'backup' must be 1 to 64 letters, digits and hyphens."),
    };

    private static ulong SnapshotOf(HttpContext http) =>
        ulong.TryParse(http.Request.Query["snapshot"].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new BadHttpInput("'snapshot' must be an ID that /cluster/backup:begin has returned, or 0.");

    private static Token TokenOf(HttpContext http, string name) =>
        ulong.TryParse(http.Request.Query[name].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var token)
            ? new Token(token)
            : throw new BadHttpInput($"'{name}' must be a token: an unsigned 64-bit integer in decimal.");
}
