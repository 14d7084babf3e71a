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
    public async Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken)
    {
        var replies = ImmutableArray.CreateBuilder<ClientReply>(gets.Gets.Length);
        foreach (var batch in gets.Gets.Chunk(BatchFormat.MaximumItems))
            replies.AddRange(await PostAllAsync(batch, gets.Timeout, cancellationToken).ConfigureAwait(false));
        return replies.MoveToImmutable();
    }

    /// <inheritdoc/>
    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => PostAsync(scan, scan.Timeout, cancellationToken);

    /// <inheritdoc/>
    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) =>
        PostAsync(list, list.Timeout, cancellationToken);

    private async Task<ClientReply> PostAsync(IProtocolMessage request, TimeSpan? timeout, CancellationToken cancellationToken) =>
        (await PostAllAsync([request], timeout, cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Sends one batch. The replies are in the order of the requests.</summary>
    private async Task<ClientReply[]> PostAllAsync(
        IReadOnlyList<IProtocolMessage> requests, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var items = requests.Select((request, index) =>
            new LaneItem((ulong)index + 1, ProtocolCodec.KindOf(request), timeout.GetValueOrDefault(), ProtocolCodec.Encode(request)));
        var response = await post(BatchFormat.Encode([.. items]), cancellationToken).ConfigureAwait(false);
        try
        {
            var results = BatchFormat.Decode(response).ToLookup(item => item.Number);
            return [.. requests.Select((_, index) => ReplyOf([.. results[(ulong)index + 1]]))];
        }
        catch (InvalidDataException e)
        {
            return [.. requests.Select(_ => Unknown($"The node's response is invalid: {e.Message}"))];
        }
    }

    private static ClientReply ReplyOf(LaneItem[] results) =>
        results is [var only] && ProtocolCodec.Decode(only.Kind, only.Body) is ClientReply reply
            ? reply
            : Unknown("The node's response has no result.");

    /// <summary>A response that was cut off leaves the outcome unknown, like a timeout.</summary>
    private static RequestTimeout Unknown(string cause) => new(0, 0) { Cause = cause };
}
