using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Assigns write IDs to transactions. The cluster stores one receipt per writer, so writers are reused.</summary>
internal sealed class TransactionSender(Func<Transact, CancellationToken, Task<ClientReply>> send, WriteIdSource? stamps = null)
{
    private const int RestampLimit = 3;

    /// <summary>Each further writer has a receipt in a random partition, and most partitions survive an outage.</summary>
    private const int WriterLimit = 32;

    private static readonly ConditionalWeakTable<IAkkaKvClient, TransactionSender> Senders = [];

    /// <summary>Always used with the same token, so that a writer has at most one transaction in flight.</summary>
    private readonly WriterPool _writers = new(stamps ?? new WriteIdSource());

    public static TransactionSender Of(IAkkaKvClient client) => Senders.GetValue(client, static owner => new(owner.SendAsync));

    /// <summary>Returns the response, and the request to send if the outcome is unknown.</summary>
    public async Task<(ClientReply Reply, Transact Retry)> SendAsync(Transact request, CancellationToken cancellationToken)
    {
        if (request.IsReadOnly || request.WriteId is not null)
            return (await send(request, cancellationToken).ConfigureAwait(false), request with { WriteId = request.WriteId?.AsRetry() });
        for (var writers = 1; ; writers++)
        {
            var (reply, id) = await SendAsWriterAsync(request, _writers.Take(default), cancellationToken).ConfigureAwait(false);
            // Such a writer is not reused.
            var lacksReceipt = reply is NotEnoughReplicas { CauseCode: CauseCode.UnavailableReceipt };
            if (!lacksReceipt) _writers.Complete(default, id, reply);
            if (!lacksReceipt || writers == WriterLimit) return (reply, request with { WriteId = id.AsRetry() });
        }
    }

    private async Task<(ClientReply Reply, WriteId Id)> SendAsWriterAsync(Transact request, WriteId id, CancellationToken cancellationToken)
    {
        for (var restamps = 0; ; restamps++)
        {
            var reply = await send(request with { WriteId = id }, cancellationToken).ConfigureAwait(false);
            if (reply is not StaleWrite stale || restamps == RestampLimit) return (reply, id);
            id = _writers.Restamp(id, stale);
        }
    }
}
