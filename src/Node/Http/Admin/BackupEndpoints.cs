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

    private static ApiParameter ClusterId => new("cluster", "The expected cluster ID. Other clusters respond with 409.");

    /// <summary>Creates the routes for one node, with their own limit on concurrent exports.</summary>
    public static HttpRoute[] CreateRoutes()
    {
        var slots = new SemaphoreSlim(ExportLimit);
        return
        [
            Step("metadata", (http, node) => DescribeAsync(http, node.Context), () => ApiOperation.Returning<BackupMetadataResponse>(
                "backupMetadata", "Get the ring and the time for a backup", ClusterId)),
            Step("export", (http, node) => ExportAsync(http, node.Backups, slots), () => new(
                "exportRange", "Export the keys of a token range for a backup",
                [Required("first", "The first token, in decimal."), Required("last", "The last token, in decimal."), ClusterId],
                new(200, "A header and the changed entries. The response may end before the last token.", ApiContent.Binary),
                ApiResult.Error(503, "Acknowledged writes could be missing, because too many nodes cannot be read."))
            {
                Details = "The body lists the digests of the previous backup, and is empty for a full backup.",
                Body = ApiContent.Binary,
            }) with { IsTransfer = true },
            Step("record", (http, node) => RecordAsync(http, node.Backups, node.Context.Time), () => ApiOperation.Returning<LastBackupInfo>(
                "recordBackup", "Record a successful backup for the status and metrics", ClusterId)
                with { Body = ApiContent.Json<LastBackupInfo>() }),
        ];
    }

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
            : handler(http, node);
    }

    private static Task DescribeAsync(HttpContext http, NodeContext node) => HttpDoor.OkAsync(http, new BackupMetadataResponse
    {
        Time = node.Time.GetUtcNow(),
        Ring = Convert.ToBase64String(RingCodec.Encode(WithoutSecret(node.Ring!.Document))),
        MinimumFencingToken = node.Settings.MinimumFencingToken.ToString(CultureInfo.InvariantCulture),
    });

    private static RingDocument WithoutSecret(RingDocument ring) => ring with { ContextKey = [.. new byte[ring.ContextKey.Length]] };

    private static async Task ExportAsync(HttpContext http, BackupHandle backups, SemaphoreSlim slots)
    {
        var range = new TokenRange(TokenOf(http, "first"), TokenOf(http, "last"));
        if (range.First > range.Last) throw new BadHttpInput("'first' must not be greater than 'last'.");
        if (!await slots.WaitAsync(TimeSpan.Zero).ConfigureAwait(false)) throw new BadHttpInput(new Overloaded(TimeSpan.FromSeconds(1)));
        try
        {
            var known = await ReadKnownAsync(http, range).ConfigureAwait(false);
            await backups.Export!.RunAsync(range, known, body =>
            {
                CacheHeaders.Add(http);
                http.Response.ContentType = "application/octet-stream";
                return ResponseBody.SendAsync(http, body);
            }, http.RequestAborted).ConfigureAwait(false);
        }
        catch (ExportException e)
        {
            http.Response.Headers.RetryAfter = "1";
            await HttpDoor.JsonAsync(http, StatusCodes.Status503ServiceUnavailable, ApiJson.Error("BackupIncomplete", e.Message))
                .ConfigureAwait(false);
        }
        finally
        {
            slots.Release();
        }
    }

    /// <summary>Bypasses admission control, which would mistake a throttled export for an overloaded node.</summary>
    private static async Task<EntryDigest[]> ReadKnownAsync(HttpContext http, TokenRange range)
    {
        const int LimitBytes = ExportedRange.MaximumKnownDigests * EntryDigest.Bytes;
        if (UnsupportedContentEncoding.Of(http.Request) is { } encoded) throw new BadHttpInput(encoded);
        using var buffers = new ExportBuffers();
        var body = buffers.Take((int)Math.Min(http.Request.ContentLength ?? LimitBytes, LimitBytes) + 1);
        var length = await http.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, http.RequestAborted)
            .ConfigureAwait(false);
        if (length > LimitBytes) throw new BadHttpInput($"The body has more than {ExportedRange.MaximumKnownDigests} digests.");
        try
        {
            var known = EntryDigest.ReadAll(body.Span[..length]);
            return known.All(digest => range.Contains(new Token(digest.Token)))
                ? known
                : throw new BadHttpInput("The body has a digest outside the requested range.");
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
            var context = (reply as Found)?.Context ?? default;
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

    private static Token TokenOf(HttpContext http, string name) =>
        ulong.TryParse(http.Request.Query[name].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var token)
            ? new Token(token)
            : throw new BadHttpInput($"'{name}' must be a token: an unsigned 64-bit integer in decimal.");
}
