using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>The routes under <c>/cluster/restore</c>, one for each step of <see cref="RestoreCoordinator"/>.</summary>
internal static class RestoreEndpoints
{
    /// <summary>A chunk is normally much smaller, but must be able to hold the largest entry.</summary>
    private const int ChunkLimitBytes = BackupEntry.MaximumBytes;

    /// <summary>Holds the largest ring in base64.</summary>
    private const int BodyLimitBytes = 16 << 20;

    private const int ReportLimitBytes = 4 << 10;

    private delegate Task<T> StepHandler<T>(HttpContext http, NodeParts node, RestoreCoordinator restores);

    public static HttpRoute[] Routes =>
    [
        new("GET /cluster/restore", RouteRule.Admin, WithCoordinator(GetAsync),
            () => ApiOperation.Returning<RestoreResponse>("restore", "Get the state of the latest restore")),
        Step("check", CheckAsync, "Check that a restore can begin, without changing anything", ApiContent.Json<RestoreBody>()),
        Step("compare", CompareAsync, "Compare backup entries with the cluster, without changing anything", ApiContent.Binary,
            () => [new("prefix64", "Compares only the keys with this prefix, in base64.")]) with { IsTransfer = true },
        Step("digest", DigestAsync, "Compute part of the digest of a Redis collection, without changing anything", body: null,
            () => [Required("key64", "The key, in base64."), Required("position", "0, or the last next.", ApiType.Integer)])
            with { IsTransfer = true },
        Step("confirm", ConfirmAsync, "Find the keys that the owners already hold, without changing anything", ApiContent.Binary,
            () => [new("run", "A new name for the requests of one run. With it, each member is asked only once for its stray copies.")])
            with { IsTransfer = true },
        Step("begin", BeginAsync, "Begin a restore, which replaces any unfinished one", ApiContent.Json<RestoreBody>()),
        Step("chunk", WriteAsync, "Store backup entries on their owners", ApiContent.Binary, () => [Id]) with { IsTransfer = true },
        Step("checkpoint", CheckpointAsync, "Save the progress of a restore", body: null,
            () => [Id, Required("position", "A token in hexadecimal. All lower tokens have been restored.")]) with { IsTransfer = true },
        Step("report", ReportAsync, "Save the progress of one worker of a restore", ApiContent.Json<RestoreWorkerInfo>(), () => [Id])
            with { IsTransfer = true },
        Step("finish", FinishAsync, "Restore the users and complete a restore", ApiContent.Json<RestoreBody>(), () => [Id]),
        Step("abort", AbortAsync, "End the unfinished restore, if there is one", body: null),
    ];

    private static ApiParameter Id => Required("id", "The ID that the restore received when it began.", ApiType.Integer);

    private static HttpRoute Step<T>(string verb, StepHandler<T> step, string summary, ApiContent? body, ApiParameters? query = null) =>
        new($"POST /cluster/restore:{verb}", RouteRule.Admin, WithCoordinator(step), () => new(
            $"{verb}Restore", summary, query?.Invoke() ?? [], ApiResult.Ok<T>("Success."),
            ApiResult.Error(409, "The restore is not possible, or another one has replaced it."))
        {
            Body = body,
        });

    private static async Task<RestoreResponse> GetAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var latest = await restores.ReadAsync().ConfigureAwait(false);
        return latest?.Unfinished is [.., var newest] unfinished
            ? Describe(node, newest) with { UnfinishedBackupIds = [.. unfinished.Select(restore => restore.BackupId)] }
            : Describe(node, latest);
    }

    private static async Task<RestoreResponse> CheckAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var request = await ReadRequestAsync(http).ConfigureAwait(false);
        var repeated = await restores.CheckAsync(request, http.RequestAborted).ConfigureAwait(false);
        return Describe(node, repeated) with
        {
            IsRepeat = repeated is not null,
            Parts = Describe(repeated?.Parts),
            Rules = [.. restores.RulesAfter(request).Select(ChangeEndpoints.Describe)],
        };
    }

    private static Task<RestoreChunkResponse> CompareAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var prefix = new byte[KeyLimits.MaximumBytes];
        return Convert.TryFromBase64String(http.Request.Query["prefix64"].ToString(), prefix, out var length)
            ? HandleChunkAsync(http, read => restores.CompareAsync(prefix[..length], read, http.RequestAborted))
            : throw new BadHttpInput($"'prefix64' must be up to {KeyLimits.MaximumBytes} bytes in base64.");
    }

    private static async Task<RestoreDigestResponse> DigestAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var key = new byte[KeyLimits.MaximumBytes];
        if (!Convert.TryFromBase64String(http.Request.Query["key64"].ToString(), key, out var length))
            throw new BadHttpInput($"'key64' must be up to {KeyLimits.MaximumBytes} bytes in base64.");
        if (!long.TryParse(http.Request.Query["position"], NumberStyles.None, CultureInfo.InvariantCulture, out var position))
            throw new BadHttpInput("'position' must be 0, or the 'next' of the previous response.");
        var reply = await node.Transactions
            .CallAsync(engine => new CollectionRestore(engine).DigestAsync(key.AsMemory(0, length), position), http.RequestAborted)
            .ConfigureAwait(false);
        if (reply is not PartialDigest digest) throw RestoreException.Of("The collection cannot be read", (RequestFailure)reply);
        return new RestoreDigestResponse
        {
            Sum = digest.Sum.ToString("x16", CultureInfo.InvariantCulture),
            Next = digest.Next,
            Version = Register.VersionOf(digest.Revision),
        };
    }

    private static async Task<RestoreConfirmResponse> ConfirmAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var run = http.Request.Query["run"].ToString() switch
        {
            "" => null,
            var name when BackupIdText.IsValid(name) => name,
            _ => throw new BadHttpInput($"'run' must have 1 to {BackupIdText.MaximumLength} letters, digits and hyphens."),
        };
        var confirmed = await WithBodyAsync(
            http, ExportedRange.MaximumKnownBytes, "states", read => restores.ConfirmAsync(run, read, http.RequestAborted))
            .ConfigureAwait(false);
        var bits = new byte[(confirmed.Length + 7) / 8];
        new BitArray(confirmed).CopyTo(bits, 0);
        return new RestoreConfirmResponse { Confirmed64 = Convert.ToBase64String(bits) };
    }

    private static async Task<RestoreResponse> BeginAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var request = await ReadRequestAsync(http).ConfigureAwait(false);
        var (state, isRepeat) = await restores.BeginAsync(request, http.RequestAborted).ConfigureAwait(false);
        var parts = request.Worker is { } claim ? state.Workers![claim.Number - 1].EarlierParts : null;
        return Describe(node, state) with { IsRepeat = isRepeat, Parts = Describe(parts) };
    }

    private static Task<RestoreChunkResponse> WriteAsync(HttpContext http, NodeParts node, RestoreCoordinator restores) =>
        HandleChunkAsync(http, read => restores.WriteAsync(IdOf(http), read, http.RequestAborted));

    private static Task<RestoreChunkResponse> HandleChunkAsync(
        HttpContext http, Func<Func<Task<ReadOnlyMemory<byte>>>, Task<ChunkOutcome>> step) =>
        WithBodyAsync(http, ChunkLimitBytes, "backup entries", async read => Describe(await step(read).ConfigureAwait(false)));

    /// <summary>Bypasses <see cref="RequestBody"/>: slow chunks would make admission control reject clients' large values.</summary>
    private static async Task<T> WithBodyAsync<T>(
        HttpContext http, int limitBytes, string items, Func<Func<Task<ReadOnlyMemory<byte>>>, Task<T>> step)
    {
        if (UnsupportedContentEncoding.Of(http.Request) is { } encoded) throw new BadHttpInput(encoded);
        if (http.Request.ContentLength is not { } length) throw new BadHttpInput("A chunk needs a Content-Length header.");
        if (length > limitBytes) throw new BadHttpInput(new RequestTooLarge(length, limitBytes));
        byte[]? buffer = null;
        try
        {
            return await step(ReadAsync).ConfigureAwait(false);
        }
        catch (InvalidDataException e)
        {
            throw new BadHttpInput($"The chunk does not consist of valid {items}: {e.Message}");
        }
        finally
        {
            if (buffer is not null) ArrayPool<byte>.Shared.Return(buffer);
        }

        async Task<ReadOnlyMemory<byte>> ReadAsync()
        {
            buffer = ArrayPool<byte>.Shared.Rent((int)length);
            await http.Request.Body.ReadExactlyAsync(buffer.AsMemory(0, (int)length), http.RequestAborted).ConfigureAwait(false);
            return buffer.AsMemory(0, (int)length);
        }
    }

    private static async Task<RestoreResponse> CheckpointAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var position = TokenOf(http.Request.Query["position"], "position");
        return Describe(node, await restores.CheckpointAsync(IdOf(http), position).ConfigureAwait(false));
    }

    private static async Task<RestoreResponse> ReportAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var json = await RequestBody.ReadAsync(http.Request, ReportLimitBytes, (bytes, limit) => new RequestTooLarge(bytes, limit))
            .ConfigureAwait(false);
        var report = ParseReport(json);
        if (!Enum.IsDefined((RestoreStage)report.Stage)) throw new BadHttpInput($"'stage' must be 0 to {(int)RestoreStage.KeysStored}.");
        var progress = new WorkerProgress
        {
            Session = report.Session,
            Sequence = report.Sequence,
            Stage = (RestoreStage)report.Stage,
            First = TokenOf(report.First, "first"),
            Position = TokenOf(report.Position, "position"),
            HasJournals = report.HasJournals,
        };
        return Describe(node, await restores.ReportAsync(IdOf(http), report.Number, progress).ConfigureAwait(false));
    }

    private static async Task<RestoreResponse> FinishAsync(HttpContext http, NodeParts node, RestoreCoordinator restores)
    {
        var request = await ReadRequestAsync(http).ConfigureAwait(false);
        var before = node.Context.Ring!.Document.Access;
        var state = await restores.FinishAsync(IdOf(http), request, RestoreUsersAsync).ConfigureAwait(false);
        var ring = node.Context.Ring!.Document;
        return Describe(node, state) with
        {
            Users = [.. RestoreUsers.Restored(ring.Access, request).Where(name => before.Find(name) is null)],
            Warnings =
            [
                .. RestoreRing.SkippedRules(ring, request).Select(rule =>
                    $"The backup's rule was not restored, because the keys are strong in this cluster ({rule.Text})."),
                .. RestoreUsers.Warnings(ring.Access, request),
            ],
        };

        Task RestoreUsersAsync() => request.Source.Access.Users.IsEmpty
            ? Task.CompletedTask
            : node.RingChanges.ChangeAccessAsync(
                policy => RestoreUsers.Of(node.Context.Ring!.Document with { Access = policy }, request), http.RequestAborted);
    }

    private static async Task<RestoreResponse> AbortAsync(HttpContext http, NodeParts node, RestoreCoordinator restores) =>
        Describe(node, await restores.AbortAsync().ConfigureAwait(false));

    private static NodeHandler WithCoordinator<T>(StepHandler<T> step) => async (http, node) =>
    {
        if (node is not { Lifecycle.ActiveRing: not null, Backups.Restores: { } restores }) throw node.NotReadyError();
        try
        {
            await HttpDoor.OkAsync(http, await step(http, node, restores).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RestoreException or RingChangeException)
        {
            var failure = e as RestoreException ?? RestoreException.Refused(e.Message);
            var status = failure.IsTransient ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status409Conflict;
            await HttpDoor.JsonAsync(http, status, ApiJson.Error(failure.Error, failure.Message)).ConfigureAwait(false);
        }
    };

    private static uint IdOf(HttpContext http) =>
        uint.TryParse(http.Request.Query["id"], NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new BadHttpInput("'id' must be the ID that the restore received when it began.");

    private static ulong TokenOf(string? text, string name) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var token)
            ? token
            : throw new BadHttpInput($"'{name}' must be a token of up to 16 hexadecimal digits.");

    private static RestoreWorkerInfo ParseReport(ReadOnlySpan<byte> json)
    {
        try
        {
            return ApiJson.Deserialize<RestoreWorkerInfo>(json);
        }
        catch (FormatException e)
        {
            throw new BadHttpInput($"The request does not describe a worker's progress: {e.Message}");
        }
    }

    private static WorkerClaim ClaimOf(RestoreWorkerBody worker)
    {
        if (worker.Number < 1 || worker.Number > worker.Count || worker.Count > RestoreWorkerBody.Limit)
            throw new BadHttpInput($"A worker's 'number' must be from 1 to its 'count', which must be at most {RestoreWorkerBody.Limit}.");
        if (!BackupIdText.IsValid(worker.Session))
            throw new BadHttpInput($"A worker's 'session' must have 1 to {BackupIdText.MaximumLength} letters, digits and hyphens.");
        return new WorkerClaim(worker.Number, worker.Count, worker.Session, worker.JoinsOnly);
    }

    private static async Task<RestoreRequest> ReadRequestAsync(HttpContext http)
    {
        var json = await RequestBody.ReadAsync(http.Request, BodyLimitBytes, (bytes, limit) => new RequestTooLarge(bytes, limit))
            .ConfigureAwait(false);
        try
        {
            var body = ApiJson.Deserialize<RestoreBody>(json);
            if (!BackupIdText.IsValid(body.BackupId))
                throw new FormatException($"'backupId' must have 1 to {BackupIdText.MaximumLength} letters, digits and hyphens");
            var prefix = Convert.FromBase64String(body.Prefix64 ?? "");
            if (prefix.Length > KeyLimits.MaximumBytes) throw new FormatException($"the prefix exceeds {KeyLimits.MaximumBytes} bytes");
            if (body is { Overwrite: true, SkipExisting: true })
                throw new FormatException("'overwrite' and 'skipExisting' exclude each other");
            // This also rejects a ring that needs features of a later release, whose records this one might misread.
            var source = new Ring(RingCodec.Decode(Convert.FromBase64String(body.Ring64 ?? ""))).Document;
            return new RestoreRequest(body.BackupId, source, body.TakenAt, body.HighestRevision, [.. prefix], body.Overwrite)
            {
                SkipExisting = body.SkipExisting,
                SendsPagesFirst = body.SendsPagesFirst,
                Worker = body.Worker is { } worker ? ClaimOf(worker) : null,
            };
        }
        catch (Exception e) when (e is FormatException or InvalidDataException or ArgumentException)
        {
            throw new BadHttpInput($"The request does not describe a backup that this node can restore: {e.Message}");
        }
    }

    private static RestoreChunkResponse Describe(ChunkOutcome outcome)
    {
        var (chunk, existing) = outcome;
        var conflicts = existing.Where(key => key.IsConflict).OrderBy(key => key.IsUndecided).ToList();
        var undecided = conflicts.Where(key => key.IsUndecided).Select(key => Convert.ToBase64String(key.Key.Span)).ToList();
        var decided = conflicts.Where(key => !key.IsUndecided).Select(key => Convert.ToBase64String(key.Key.Span)).ToList();
        return new RestoreChunkResponse
        {
            Keys = chunk.Rows.Count,
            Expired = chunk.Expired,
            Locks = chunk.Locks,
            Existing = existing.Count,
            Conflicts = conflicts.Count,
            ConflictingKey = conflicts is [var first, ..] ? Encoding.UTF8.GetString(first.Key.Span) : null,
            Conflicts64 = decided.Count > 0 ? decided : null,
            Undecided64 = undecided.Count > 0 ? undecided : null,
            Collections = chunk.Collections.Count,
            ExistingCollections = chunk.Collections.Intersect(existing.Select(key => key.Row)).Count(),
            Damaged = chunk.Damaged,
            HintedNodes = outcome.HintedNodes.Count > 0 ? outcome.HintedNodes : null,
        };
    }

    private static List<RestorePartInfo>? Describe(StoredPart[]? parts) =>
        parts?.Select(part => new RestorePartInfo { Id = part.Id, Position = new Token(part.Position).ToString() }).ToList();

    private static RestoreWorkerInfo Describe(WorkerProgress worker, int index) => new()
    {
        Number = index + 1,
        Session = worker.Session,
        Sequence = worker.Sequence,
        Stage = (int)worker.Stage,
        First = new Token(worker.First).ToString(),
        Position = new Token(worker.Position).ToString(),
        HasJournals = worker.HasJournals,
    };

    private static RestoreResponse Describe(NodeParts node, RestoreState? state)
    {
        var ring = node.Context.Ring!;
        var response = new RestoreResponse
        {
            RevisionFloor = ring.Document.RevisionFloor,
            ComparesKeys = true,
            RestoresCollections = true,
            SupportsWorkers = true,
        };
        return state is null ? response : response with
        {
            State = state.IsAborted ? RestoreResponse.Aborted
                : state.HasEnded ? RestoreResponse.Complete
                : ring.Epoch < state.Id || ring.Conflicts.HasBecoming ? RestoreResponse.Preparing
                : RestoreResponse.Running,
            Id = state.Id,
            BackupId = state.BackupId,
            Prefix = ApiJson.TextOf(state.Prefix),
            Prefix64 = ApiJson.Base64Of(state.Prefix),
            Overwrite = state.Overwrite,
            StartedAt = state.StartedAt,
            Position = new Token(state.Position).ToString(),
            Workers = state.Workers?.Select((worker, index) => Describe(worker, index)).ToList(),
        };
    }
}
