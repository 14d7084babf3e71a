using Akka;
using Akka.Streams.Dsl;

namespace AkkaKv.Hosting;

/// <summary>Watches as Akka.Streams sources of decoded values.</summary>
/// <remarks>
/// Each materialization starts its own watch, which ends when the stream is canceled. The node sends the next batch only when the stream
/// has consumed the previous one, and a stream that falls behind catches up from the nodes' logs.
/// </remarks>
public static class AkkaKvSource
{
    /// <summary>The current state of a key, and then each new state.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    public static Source<AkkaKvEntry<T>, NotUsed> Watch<T>(IAkkaKvClient client, string key)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(key);
        return Source.From(() => client.WatchAsync<T>(key));
    }

    /// <summary>The changes to the keys with a prefix.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    /// <param name="options">Where the watch starts; null for only later changes.</param>
    public static Source<AkkaKvChange<T>, NotUsed> WatchPrefix<T>(IAkkaKvClient client, string prefix, AkkaKvWatchOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(prefix);
        return Source.From(() => client.WatchPrefixAsync<T>(prefix, options));
    }
}
