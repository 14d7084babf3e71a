using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Assigns write IDs to transactions. The cluster stores one receipt per writer, so writers are reused.</summary>
internal sealed class TransactionSender(Func<Transact, CancellationToken, Task<ClientReply>> send)
{
    private const int RestampLimit = 3;

    private static readonly ConditionalWeakTable<IAkkaKvClient, TransactionSender> Senders = [];

    /// <summary>Always used with the same token, so that a writer has at most one transaction in flight.</summary>
    private readonly WriterPool _writers = new(new WriteIdSource());

    public static TransactionSender Of(IAkkaKvClient client) => Senders.GetValue(client, static owner => new(owner.SendAsync));

    /// <summary>Returns the response, and the request to send if the outcome is unknown.</summary>
    public async Task<(ClientReply Reply, Transact Retry)> SendAsync(Transact request, CancellationToken cancellationToken)
    {
        if (request.IsReadOnly || request.WriteId is not null)
            return (await send(request, cancellationToken).ConfigureAwait(false), request with { WriteId = request.WriteId?.AsRetry() });
        var id = _writers.Take(default);
        for (var restamps = 0; ; restamps++)
        {
            var reply = await send(request with { WriteId = id }, cancellationToken).ConfigureAwait(false);
            if (reply is not StaleWrite stale || restamps == RestampLimit)
            {
                _writers.Complete(default, id, reply);
                return (reply, request with { WriteId = id.AsRetry() });
            }

            id = _writers.Restamp(id, stale);
        }
    }
}
