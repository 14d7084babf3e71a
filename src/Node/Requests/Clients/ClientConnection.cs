using System.Net;

namespace AkkaKv.Node;

/// <summary>A client's connection to any listener, as statistics and administrators see it. Thread-safe.</summary>
internal sealed class ClientConnection(ClientRegistry registry, long id, long openedAt) : IDisposable
{
    private int _untilSample = Random.Shared.Next(HotKeys.SampledOneIn);

    public long Id => id;

    /// <summary><c>http</c>, <c>lane</c>, <c>redis</c>, <c>actor</c> or <c>embedded</c>.</summary>
    public required string Protocol { get; init; }

    /// <summary>The client's host, and its port if that is known.</summary>
    public required string Address { get; init; }

    /// <summary>Disconnects the client, from any thread; null if that is impossible.</summary>
    public Action? Disconnect { get; init; }

    /// <summary>The name that a Redis client has given itself.</summary>
    public string Name { get; set; } = "";

    public UsageCounter Usage { get; } = new();

    /// <summary>Guarded by the <see cref="ClientRegistry"/>.</summary>
    public UsageRates Rates { get; } = new(openedAt);

    /// <summary>The sender of the latest request. A proxy's connection has many.</summary>
    public RequestSource? Latest { get; private set; }

    /// <param name="caller">The request's login.</param>
    /// <param name="address">The client's address; null to use the connection's.</param>
    public RequestSource SourceOf(Caller caller, IPAddress? address)
    {
        if (Latest is { Tenant.IsRetired: false } latest && latest.Login == caller.Shared && Equals(latest.Ip, address)) return latest;
        var host = address is null ? Address : ClientRegistry.TextOf(address);
        var source = new RequestSource(this, registry.TenantOf(caller, host), caller.Shared, address, host);
        Latest = source;
        return source;
    }

    /// <summary>Samples requests at random intervals, because a fixed one would hit the same step of a repeated sequence.</summary>
    /// <remarks>A race between concurrent requests only shifts a sample.</remarks>
    public bool SamplesNext()
    {
        if (--_untilSample >= 0) return false;
        _untilSample = Random.Shared.Next((2 * HotKeys.SampledOneIn) - 1);
        return true;
    }

    public void Dispose() => registry.Remove(this);
}

/// <summary>The connection, login and address from which requests come.</summary>
internal sealed class RequestSource(ClientConnection connection, Tenant tenant, Caller login, IPAddress? ip, string host)
{
    private readonly UsageCounter _tenantUsage = tenant.CounterOf(connection.Id);

    public ClientConnection Connection => connection;

    public Tenant Tenant => tenant;

    public Caller Login => login;

    public IPAddress? Ip => ip;

    /// <summary>Behind a trusted proxy, it differs from the connection's address.</summary>
    public string Host => host;

    public void Count(in Usage usage)
    {
        connection.Usage.Add(usage);
        _tenantUsage.Add(usage);
    }
}
