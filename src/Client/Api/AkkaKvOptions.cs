using System.Net.Security;
using Microsoft.Extensions.Logging;

namespace AkkaKv;

/// <summary>How a client connects, and its bounds.</summary>
public sealed class AkkaKvOptions
{
    private bool _isConnected;

    /// <summary>
    /// HTTP addresses of nodes, proxies or load balancers, such as <c>http://10.0.0.1:8080</c> or <c>https://user:password@host/prefix</c>.
    /// One reachable address is enough.
    /// </summary>
    public IList<string> Endpoints { get; set => Set(out field, value); } = new List<string>();

    /// <summary>How long a request may take, repetitions included, unless it has a timeout of its own.</summary>
    public TimeSpan Timeout { get; set => Set(out field, value); } = TimeSpan.FromSeconds(5);

    /// <summary>Most requests that nodes have at a time, from 1; further ones wait, within their own timeout.</summary>
    public int RequestsInFlight { get; set => Set(out field, value); } = 10_000;

    /// <summary>Most requests that wait; further ones fail at once.</summary>
    public int RequestsWaiting { get; set => Set(out field, value); } = 50_000;

    /// <summary>True to leave out the health check that <c>AddAkkaKvClient</c> adds.</summary>
    public bool DisableHealthChecks { get; set => Set(out field, value); }

    /// <summary>
    /// True to send every request to the <see cref="Endpoints"/>, and never connect to the addresses that nodes advertise.
    /// </summary>
    public bool DisableDirectConnections { get; set => Set(out field, value); }

    /// <summary>How the client authenticates itself and the nodes; null for the system's rules, and no certificate of its own.</summary>
    public SslClientAuthenticationOptions? Tls { get; set => Set(out field, value); }

    /// <summary>Turns values into bytes, except for strings and bytes, which are stored as they are.</summary>
    public AkkaKvSerializer Serializer { get; set => Set(out field, value); } = AkkaKvSerializer.Default;

    /// <summary>The clock.</summary>
    public TimeProvider TimeProvider { get; set => Set(out field, value); } = TimeProvider.System;

    /// <summary>Where the client reports nodes that it cannot reach; null for nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set => Set(out field, value); }

    /// <summary>A copy that cannot be changed, for <see cref="IAkkaKvClient.Options"/>.</summary>
    internal AkkaKvOptions Connected()
    {
        var copy = (AkkaKvOptions)MemberwiseClone();
        copy.Endpoints = Endpoints.ToArray().AsReadOnly();
        copy._isConnected = true;
        return copy;
    }

    /// <summary>Throws <see cref="ArgumentException"/> if a value is out of its range.</summary>
    internal void Check()
    {
        if (Timeout <= TimeSpan.Zero || Timeout.TotalMilliseconds > int.MaxValue) throw OutOfRange(nameof(Timeout), Timeout, "longer than 0 and shorter than 24 days");
        if (RequestsInFlight < 1) throw OutOfRange(nameof(RequestsInFlight), RequestsInFlight, "at least 1");
        if (RequestsWaiting < 0) throw OutOfRange(nameof(RequestsWaiting), RequestsWaiting, "at least 0");
    }

    private static ArgumentException OutOfRange(string name, object value, string range) =>
        new(FormattableString.Invariant($"{nameof(AkkaKvOptions)}.{name} is {value}; it must be {range}."));

    private void Set<T>(out T field, T value)
    {
        if (_isConnected) throw new InvalidOperationException("A client is connected with these options. Set them before AkkaKvCluster.Connect.");
        field = value;
    }
}
