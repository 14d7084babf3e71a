using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The steps of one restore, under <c>/cluster/restore</c>. All can be repeated, so each is retried on any server.</summary>
/// <param name="client">The connection.</param>
/// <param name="manifest">The backup.</param>
/// <param name="options">What to restore.</param>
/// <param name="timeout">How long each request is retried.</param>
internal sealed class RestoreApi(KvClient client, BackupManifest manifest, RestoreOptions options, TimeSpan timeout)
{
    public const string NotEmptyError = "NotEmpty";
    public const string RefusedError = "RestoreRefused";

    private const string Binary = "application/octet-stream";

    /// <summary>Longer than a node waits for the owners of a chunk.</summary>
    private static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan CheckRetryLimit = TimeSpan.FromSeconds(10);

    private static readonly KvRequest LatestRestore = new() { Method = HttpMethod.Get, Target = "/cluster/restore" };

    public string BackupId => manifest.Id;

    /// <summary>How long each request is retried.</summary>
    public TimeSpan Timeout => timeout;

    public static CliException NotEmpty(string message, string? advice = null) => new(ExitCode.Failed, message, advice, NotEmptyError);

    public static Task<RestoreResponse> ReadLatestAsync(
        KvClient client, TimeSpan timeout, bool isOptional, CancellationToken cancellation) =>
        SendBrieflyAsync(client, LatestRestore with { IsOptional = isOptional }, timeout, cancellation);

    /// <summary>Ends the cluster's unfinished restore, if any, and returns its latest restore.</summary>
    public static async Task<RestoreResponse> AbortAsync(KvClient client, TimeSpan timeout, CancellationToken cancellation) =>
        Read<RestoreResponse>(await client.SendAsync(Post("abort", null), timeout, cancellation));

    public Task<RestoreResponse> ReadLatestAsync(CancellationToken cancellation) => SendAsync<RestoreResponse>(LatestRestore, cancellation);

    public JournalConnection ConnectToJournals(Terminal terminal, bool isJson) => new(client, timeout, terminal, isJson);

    /// <summary>Fails if the restore cannot begin.</summary>
    public Task<RestoreResponse> CheckAsync(CancellationToken cancellation) =>
        SendBrieflyAsync(client, Post("check", Body()), timeout, cancellation);

    public Task<RestoreChunkResponse> CompareAsync(ReadOnlyMemory<byte> entries, CancellationToken cancellation) =>
        SendAsync<RestoreChunkResponse>(
            Post($"compare?prefix64={Uri.EscapeDataString(Convert.ToBase64String(options.Prefix))}", entries, Binary), cancellation);

    public Task<RestoreDigestResponse> DigestAsync(string key64, long position, CancellationToken cancellation) =>
        SendAsync<RestoreDigestResponse>(Post($"digest?key64={Uri.EscapeDataString(key64)}&position={Text(position)}", null), cancellation);

    public Task<RestoreConfirmResponse> ConfirmAsync(string run, ReadOnlyMemory<byte> states, CancellationToken cancellation) =>
        SendAsync<RestoreConfirmResponse>(Post($"confirm?run={run}", states, Binary), cancellation);

    /// <summary>Returns the ID of a new restore.</summary>
    public async Task<long> BeginAsync(CancellationToken cancellation) =>
        (await SendAsync<RestoreResponse>(Post("begin", Body()), cancellation)).Id!.Value;

    /// <summary>Joins the running restore as a worker, or begins one.</summary>
    public Task<RestoreResponse> JoinAsync(RestoreWorkerBody worker, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post("begin", Body(worker)), cancellation);

    public Task<RestoreResponse> ReportAsync(long id, RestoreWorkerInfo progress, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post($"report?id={Text(id)}", ApiJson.Serialize(progress)), cancellation);

    public Task<RestoreChunkResponse> WriteAsync(long id, ReadOnlyMemory<byte> entries, CancellationToken cancellation) =>
        SendAsync<RestoreChunkResponse>(Post($"chunk?id={Text(id)}", entries, Binary), cancellation);

    public Task CheckpointAsync(long id, ulong position, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post($"checkpoint?id={Text(id)}&position={position:x16}", null), cancellation);

    public Task<RestoreResponse> FinishAsync(long id, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post($"finish?id={Text(id)}", Body()), cancellation);

    private byte[] Body(RestoreWorkerBody? worker = null) => ApiJson.Serialize(new RestoreBody
    {
        BackupId = manifest.Id,
        TakenAt = manifest.StartedAt,
        Ring64 = Convert.ToBase64String(manifest.Ring),
        HighestRevision = long.CreateSaturating(manifest.HighestRevision),
        Prefix64 = Convert.ToBase64String(options.Prefix),
        Overwrite = options.Overwrite,
        SkipExisting = options.SkipExisting,
        SendsPagesFirst = true,
        Worker = worker,
    });

    /// <summary>A cluster that is unavailable from the start is retried only briefly.</summary>
    private static async Task<RestoreResponse> SendBrieflyAsync(
        KvClient client, KvRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        // The check can be slow if the cluster has many tombstones, so the first attempt gets the whole timeout.
        var response = await client.TryEachServerAsync(request, timeout, cancellation);
        var retryLimit = timeout < CheckRetryLimit ? timeout : CheckRetryLimit;
        return Read<RestoreResponse>(response.IsWorthRetrying ? await client.SendAsync(request, retryLimit, cancellation) : response);
    }

    private static KvRequest Post(string step, ReadOnlyMemory<byte>? content, string contentType = "application/json") => new()
    {
        Method = HttpMethod.Post,
        Target = $"/cluster/restore:{step}",
        Body = content,
        ContentType = contentType,
        AttemptLimit = AttemptLimit,
    };

    private static string Text(long id) => id.ToString(CultureInfo.InvariantCulture);

    private async Task<T> SendAsync<T>(KvRequest request, CancellationToken cancellation) =>
        Read<T>(await client.SendAsync(request, timeout, cancellation));

    private static T Read<T>(KvResponse response) => response.IsSuccess ? AdminQuery.Read<T>(response) : throw response.Error switch
    {
        (NotEmptyError, var message) => NotEmpty(message),
        _ => AdminQuery.Refusal(response),
    };
}
