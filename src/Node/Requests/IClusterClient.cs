using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The cluster as the node's own clients see it: Redis commands and transactions.</summary>
internal interface IClusterClient
{
    /// <summary>The current ring; null until the node has one.</summary>
    Ring? Ring { get; }

    DownMembers Down { get; }

    /// <summary>The maximum size of a value.</summary>
    int ValueBytesLimit { get; }

    /// <summary>The default request timeout.</summary>
    TimeSpan RequestTimeout { get; }

    TimeProvider Time { get; }

    /// <summary>The error to return while this node's clock is too inaccurate to set expiry times; otherwise null.</summary>
    ClockOff? ClockFault { get; }

    /// <summary>Completes on the calling event loop after a delay.</summary>
    ValueTask DelayAsync(int milliseconds);

    /// <summary>The first event loop.</summary>
    EventLoop Loop { get; }

    /// <summary>
    /// Sends a request to a router of this node, and completes on the calling event loop. It never throws, and it does not check access
    /// rights.
    /// </summary>
    ValueTask<ClientReply> SendAsync(IProtocolMessage request);
}
