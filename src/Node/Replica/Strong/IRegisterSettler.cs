using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Settles strong keys: runs consensus on each one under the current ring, so that no proposal from an older ring can still change it.
/// </summary>
internal interface IRegisterSettler
{
    /// <summary>Completes when all keys are settled under the node's current ring.</summary>
    /// <param name="keys">At most one page of keys.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RegisterNotSettledException">Some keys cannot be settled now.</exception>
    Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation);
}

/// <summary>A strong key cannot be settled because too few of its replicas are reachable. Retry later.</summary>
internal sealed class RegisterNotSettledException(RequestFailure failure) : Exception(failure.Message);
