using System.Net.Security;
using AkkaKv.Protocol;
using Microsoft.Extensions.Logging;

namespace AkkaKv;

/// <summary>Connection settings and limits for a client.</summary>
public sealed class AkkaKvOptions
{
    private bool _isConnected;

    /// <summary>
    /// HTTP addresses of nodes, proxies or load balancers, such as <c>http://10.0.0.1:8080</c> or <c>https://user:password@host/prefix</c>.
    /// One reachable address is enough. Credentials in a URL are for a proxy; set <see cref="User"/> to log in to the cluster.
    /// </summary>
    /// <remarks>
    /// An item can be a connection string: addresses separated by commas, and then <see cref="User"/>, <see cref="Password"/>,
    /// <see cref="CaFile"/> and <see cref="ClusterId"/>, as in <c>https://n1:8080,https://n2:8080;User=shop;Password=secret</c>.
    /// </remarks>
    public IList<string> Endpoints { get; set => Set(out field, value); } = new List<string>();

    /// <summary>
    /// The only cluster that the client may use, as <c>akkakv status</c> shows it. If it is null, the client keeps the cluster that it
    /// finds first. Only a development cluster can be replaced, by another one at the same endpoints.
    /// </summary>
    public Guid? ClusterId { get; set => Set(out field, value); }

    /// <summary>The user that the client logs in as; null for an anonymous client.</summary>
    public string? User { get; set => Set(out field, value); }

    /// <summary>The password of <see cref="User"/>. It is encrypted in transit only if the cluster uses TLS.</summary>
    public string? Password { get; set => Set(out field, value); }

    /// <summary>The default request timeout, including retries.</summary>
    public TimeSpan Timeout { get; set => Set(out field, value); } = TimeSpan.FromSeconds(5);

    /// <summary>How long a watch may take to start. By default, it waits out an outage of any length.</summary>
    public TimeSpan? WatchStartTimeout { get; set => Set(out field, value); }

    /// <summary>The maximum number of requests in flight, at least 1. Further requests are queued until they time out.</summary>
    public int RequestsInFlight { get; set => Set(out field, value); } = 10_000;

    /// <summary>The maximum number of queued requests. Further requests fail immediately.</summary>
    public int RequestsWaiting { get; set => Set(out field, value); } = 50_000;

    /// <summary>True to omit the health check that <c>AddAkkaKvClient</c> registers.</summary>
    public bool DisableHealthChecks { get; set => Set(out field, value); }

    /// <summary>
    /// True to send every request to the <see cref="Endpoints"/>, and never connect to the addresses that nodes advertise.
    /// </summary>
    public bool DisableDirectConnections { get; set => Set(out field, value); }

    /// <summary>
    /// The data center that receives the client's requests while it is available; null for that of the first configured address. Ignored if
    /// the cluster has only one.
    /// </summary>
    public string? DataCenter { get; set => Set(out field, value); }

    /// <summary>True to fail requests while the client's data center is unavailable, instead of sending them to another.</summary>
    public bool DisableDataCenterFailover { get; set => Set(out field, value); }

    /// <summary>
    /// A PEM file with the CA certificates to trust instead of the system's. It is read when the client is created, and requires HTTPS
    /// endpoints.
    /// </summary>
    public string? CaFile { get; set => Set(out field, value); }

    /// <summary>The TLS options; null for system certificate validation and no client certificate.</summary>
    public SslClientAuthenticationOptions? Tls { get; set => Set(out field, value); }

    /// <summary>Serializes values other than strings and bytes, which are stored unchanged.</summary>
    public AkkaKvSerializer Serializer { get; set => Set(out field, value); } = AkkaKvSerializer.Default;

    /// <summary>The clock.</summary>
    public TimeProvider TimeProvider { get; set => Set(out field, value); } = TimeProvider.System;

    /// <summary>Receives logs about unreachable nodes; null to disable logging.</summary>
    public ILoggerFactory? LoggerFactory { get; set => Set(out field, value); }

    /// <summary>Returns a read-only copy for <see cref="IAkkaKvClient.Options"/>.</summary>
    internal AkkaKvOptions Connected()
    {
        var copy = (AkkaKvOptions)MemberwiseClone();
        var parsed = Endpoints.Select(ConnectionString.Parse).ToList();
        var clusterIds = parsed.Select(text => text.ClusterId).Append(ClusterId).Where(id => id is not null).Distinct().ToList();
        if (clusterIds.Count > 1)
            throw new ArgumentException($"The options name different clusters: {string.Join(" and ", clusterIds)}. Set ClusterId once.");
        copy.ClusterId = clusterIds.FirstOrDefault();
        copy.User = OneValue(nameof(User), User, parsed.Select(text => text.User));
        copy.Password = OneValue(nameof(Password), Password, parsed.Select(text => text.Password));
        copy.CaFile = OneValue(nameof(CaFile), CaFile, parsed.Select(text => text.CaFile));
        copy.Endpoints = parsed.Select(text => text.Endpoints).ToArray().AsReadOnly();
        copy._isConnected = true;
        return copy;
    }

    /// <summary>Throws <see cref="ArgumentException"/> if a value is invalid.</summary>
    internal void Check()
    {
        if (Timeout <= TimeSpan.Zero || Timeout.TotalMilliseconds > int.MaxValue)
            throw OutOfRange(nameof(Timeout), Timeout, "longer than 0 and shorter than 24 days");
        if (WatchStartTimeout is { } limit && (limit <= TimeSpan.Zero || limit.TotalMilliseconds > int.MaxValue))
            throw OutOfRange(nameof(WatchStartTimeout), limit, "longer than 0 and shorter than 24 days");
        if (RequestsInFlight < 1) throw OutOfRange(nameof(RequestsInFlight), RequestsInFlight, "at least 1");
        if (RequestsWaiting < 0) throw OutOfRange(nameof(RequestsWaiting), RequestsWaiting, "at least 0");
        _ = ClientCredentials.Of(User, Password);
    }

    private static string? OneValue(string name, string? own, IEnumerable<string?> parsed) =>
        parsed.Append(own).Where(value => !string.IsNullOrEmpty(value)).Distinct().ToList() switch
        {
            [] => own,
            [var only] => only,
            _ => throw new ArgumentException($"{name} has different values in the connection string and the options. Set it once."),
        };

    private static ArgumentException OutOfRange(string name, object value, string range) =>
        new(FormattableString.Invariant($"{nameof(AkkaKvOptions)}.{name} is {value}; it must be {range}."));

    private void Set<T>(out T field, T value)
    {
        if (_isConnected)
            throw new InvalidOperationException("A connected client's options are read-only. Set them before AkkaKvCluster.Connect.");
        field = value;
    }
}
