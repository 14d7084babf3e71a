using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Access through the HTTP connection of the CLI, which can log in with a token and needs no lane.</summary>
/// <param name="post">Posts a body to <see cref="Path"/>, and returns the body of the response.</param>
internal sealed class BatchStore(Func<ReadOnlyMemory<byte>, CancellationToken, Task<byte[]>> post) : IKeyValueStore
{
    public const string Path = BatchFormat.Path;
    public const string ContentType = BatchFormat.ContentType;

    /// <inheritdoc/>
    public Task WhenServing => Task.CompletedTask;

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
        PostAsync(request, request.Timeout, cancellationToken);

    /// <inheritdoc/>
    public async Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        ClientStore.RepliesTo(gets, await PostAsync(gets, gets.Timeout, cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => PostAsync(scan, scan.Timeout, cancellationToken);

    /// <inheritdoc/>
    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) =>
        PostAsync(list, list.Timeout, cancellationToken);

    private async Task<ClientReply> PostAsync(IProtocolMessage request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var item = new LaneItem(1, ProtocolCodec.KindOf(request), timeout.GetValueOrDefault(), ProtocolCodec.Encode(request));
        var response = await post(BatchFormat.Encode([item]), cancellationToken).ConfigureAwait(false);
        // A response that was cut off leaves the outcome unknown, like a timeout.
        try
        {
            return BatchFormat.Decode(response) is [var reply] && ProtocolCodec.Decode(reply.Kind, reply.Body) is ClientReply decoded
                ? decoded
                : new RequestTimeout(0, 0) { Cause = "The node's response has no result." };
        }
        catch (InvalidDataException e)
        {
            return new RequestTimeout(0, 0) { Cause = $"The node's response is invalid: {e.Message}" };
        }
    }
}
