using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Opens watches on this node. Thread-safe.</summary>
internal sealed class WatchHandle
{
    /// <summary>Starts a watch. The caller checks the user's rights. An invalid request fails at the first read.</summary>
    public IWatchSubscription Open(WatchKeys request) => throw new NotSupportedException($"{this} cannot serve {request} yet.");
}
