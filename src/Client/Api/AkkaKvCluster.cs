using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Connects to a cluster.</summary>
/// <example>
/// <code>
/// await using var kv = AkkaKvCluster.Connect("http://127.0.0.1:8081");
/// await kv.PutAsync("name", "john");
/// string? name = await kv.GetValueAsync&lt;string&gt;("name");
/// </code>
/// </example>
public static class AkkaKvCluster
{
    /// <summary>
    /// Creates a client for the cluster at these endpoints. Returns immediately; the first request waits for a connection.
    /// </summary>
    /// <param name="endpoints">
    /// The HTTP addresses of one or more nodes, or a connection string (<see cref="AkkaKvOptions.Endpoints"/>). The client discovers the
    /// other nodes.
    /// </param>
    /// <exception cref="ArgumentException">No address is given, or an address is invalid.</exception>
    public static IAkkaKvClient Connect(params string[] endpoints) => Connect(new AkkaKvOptions { Endpoints = endpoints });

    /// <summary>Creates a client with these options.</summary>
    /// <exception cref="ArgumentException">No address is given, an address is invalid, or an option is out of range.</exception>
    public static IAkkaKvClient Connect(AkkaKvOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var connected = options.Connected();
        connected.Check();
        return new LaneClient(connected);
    }
}
