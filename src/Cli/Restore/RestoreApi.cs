using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The routes under <c>/cluster/restore</c>. All are idempotent, so each request is retried on any server.</summary>
/// <param name="client">The connection.</param>
/// <param name="body">The backup and the options.</param>
/// <param name="timeout">How long each request is retried.</param>
internal sealed class RestoreApi(KvClient client, RestoreBody body, TimeSpan timeout)
{
    /// <summary>Longer than a node waits for the owners of a chunk.</summary>
    private static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan CheckRetryLimit = TimeSpan.FromSeconds(10);

    private readonly byte[] _body = ApiJson.Serialize(body);

    /// <summary>Fails if the restore cannot begin. A cluster that is unavailable from the start is retried only briefly.</summary>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        // The check itself can be slow if the cluster has many tombstones, so its first attempt gets the whole timeout.
        var request = Post("check", _body);
        var response = await client.TryEachServerAsync(request, timeout, cancellation);
        Read<RestoreResponse>(response.IsWorthRetrying ? await client.SendAsync(request, CheckRetryLimit, cancellation) : response);
    }

    public Task<RestoreResponse> BeginAsync(CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post("begin", _body), cancellation);

    public Task<RestoreChunkResponse> WriteAsync(long id, ReadOnlyMemory<byte> entries, CancellationToken cancellation) =>
        SendAsync<RestoreChunkResponse>(Post($"chunk?id={Text(id)}", entries, "application/octet-stream"), cancellation);

    public Task CheckpointAsync(long id, ulong position, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post($"checkpoint?id={Text(id)}&position={position:x16}", null), cancellation);

    public Task<RestoreResponse> FinishAsync(long id, CancellationToken cancellation) =>
        SendAsync<RestoreResponse>(Post($"finish?id={Text(id)}", _body), cancellation);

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
        ("NotEmpty" and var error, var message) => new CliException(
            ExitCode.Failed, message, "Use an empty cluster, or add --overwrite to replace the keys that are in the backup.", error),
        _ => AdminQuery.Refusal(response),
    };
}
