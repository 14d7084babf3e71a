using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Asks a coordinator to settle a strong key.</summary>
/// <param name="Key">The key.</param>
/// <param name="RingEpoch">The ring under which it must be settled, or a later one.</param>
/// <param name="Settled">Completes with null once the key is settled, or with the failure.</param>
internal sealed record SettleRegister(ReadOnlyMemory<byte> Key, long RingEpoch, TaskCompletionSource<RequestFailure?> Settled)
    : INoSerializationVerificationNeeded;

/// <summary>Settles strong keys through this node's coordinators. Thread-safe.</summary>
/// <param name="path">The node's coordinators.</param>
/// <param name="ringEpoch">The epoch of the node's ring. A coordinator may get that ring a moment later.</param>
/// <param name="timeout">The timeout for a page of keys. A stopped coordinator never responds.</param>
/// <param name="time">The clock for the timeout.</param>
internal sealed class RegisterSettler(RequestPath path, Func<long> ringEpoch, TimeSpan timeout, TimeProvider time) : IRegisterSettler
{
    /// <inheritdoc/>
    public async Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
    {
        var epoch = ringEpoch();
        var settled = keys.Select(key =>
        {
            var request = new SettleRegister(
                key, epoch, new TaskCompletionSource<RequestFailure?>(TaskCreationOptions.RunContinuationsAsynchronously));
            path.CoordinatorOf(Token.Of(key.Span)).Tell(request, ActorRefs.NoSender);
            return request.Settled.Task;
        }).ToList();
        try
        {
            foreach (var failure in await Task.WhenAll(settled).WaitAsync(timeout, time, cancellation).ConfigureAwait(false))
            {
                if (failure is not null) throw new RegisterNotSettledException(failure);
            }
        }
        catch (TimeoutException)
        {
            throw new RegisterNotSettledException(new RequestTimeout(0, 0));
        }
    }
}
