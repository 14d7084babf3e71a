using System.Collections.Concurrent;
using System.Net;

namespace AkkaKv.Node;

/// <summary>A node's open client connections and recent tenants, with their rates. Thread-safe.</summary>
/// <remarks>The listeners bound the connections. Tenants beyond <see cref="TenantLimit"/> share one entry.</remarks>
internal sealed class ClientRegistry(TimeProvider time)
{
    /// <summary>The address of the actors and clients in the node's own process.</summary>
    public const string LocalAddress = "local";

    /// <summary>The limit for users, and separately for addresses.</summary>
    public const int TenantLimit = 4_096;

    /// <summary>The users that have their own metric series, in the order of their first requests.</summary>
    public const int SeriesLimit = 200;

    // No user can have these names.
    private const string Anonymous = "(anonymous)";
    private const string AdminToken = "(admin-token)";
    private const string Other = "(other)";

    private readonly ConcurrentDictionary<long, ClientConnection> _connections = new();

    /// <summary>Guards the tenants, and all rates.</summary>
    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, Tenant> _users = [];
    private readonly Dictionary<string, Tenant> _addresses = [];
    private Usage _ofRetiredAddresses;
    private long _lastId;

    /// <summary>The connection of the application that hosts the node.</summary>
    public ClientConnection Local => LazyInitializer.EnsureInitialized(ref field, () => Open("embedded", LocalAddress, disconnect: null));

    private long Now => Monotonic.Milliseconds(time);

    public static string TextOf(IPAddress address) => Unmapped(address).ToString();

    public static string TextOf(IPAddress address, int port) => new IPEndPoint(Unmapped(address), port).ToString();

    public long NextId() => Interlocked.Increment(ref _lastId);

    /// <summary>Registers a connection until it is disposed, by default under the <see cref="NextId"/>.</summary>
    public ClientConnection Open(string protocol, string address, Action? disconnect, long? id = null)
    {
        var connection = new ClientConnection(this, id ?? NextId(), Now)
        {
            Protocol = protocol,
            Address = address,
            Disconnect = disconnect,
        };
        _connections[connection.Id] = connection;
        return connection;
    }

    public void Remove(ClientConnection connection) => _connections.TryRemove(connection.Id, out _);

    /// <summary>Returns false if there is no such connection, or it cannot be closed.</summary>
    public bool TryDisconnect(long id)
    {
        if (_connections.GetValueOrDefault(id)?.Disconnect is not { } disconnect) return false;
        disconnect();
        return true;
    }

    public Tenant TenantOf(Caller caller, string host)
    {
        var user = caller.Kind switch
        {
            CallerKind.User => caller.Name,
            CallerKind.AdminToken => AdminToken,
            _ => null,
        };
        lock (_gate)
        {
            IDictionary<string, Tenant> tenants = user is null ? _addresses : _users;
            var name = user ?? host;
            if (tenants.Count >= TenantLimit && !tenants.ContainsKey(name)) name = Other;
            if (tenants.TryGetValue(name, out var known)) return known;
            var tenant = new Tenant(user is null ? new TenantId(null, name) : new TenantId(name, null), Now);
            tenants.Add(name, tenant);
            return tenant;
        }
    }

    /// <summary>Called every few seconds. Also forgets the addresses that have become idle.</summary>
    public void Sample()
    {
        var now = Now;
        lock (_gate)
        {
            foreach (var (address, tenant) in _addresses)
            {
                if (tenant.Share.SeenAt != 0 || tenant.Rates.HasChanged(tenant.Total)) continue;
                tenant.IsRetired = true;
                _ofRetiredAddresses += tenant.Total;
                _addresses.Remove(address);
            }

            foreach (var tenant in _users.Values.Concat(_addresses.Values)) tenant.Rates.Sample(tenant.Total, now);
            foreach (var (_, connection) in _connections) connection.Rates.Sample(connection.Usage.Total, now);
        }
    }

    /// <summary>The totals since the node started, for metrics.</summary>
    public List<(string User, Usage Total)> TotalsByUser()
    {
        lock (_gate)
        {
            var totals = _users.Take(SeriesLimit).Select(user => (user.Key, user.Value.Total)).ToList();
            totals.Add((Anonymous, _ofRetiredAddresses + Sum(_addresses.Values)));
            if (_users.Count > SeriesLimit) totals.Add((Other, Sum(_users.Values.Skip(SeriesLimit))));
            return totals;
        }
    }

    public TenantId[] FindTenants(Predicate<FairShare> matches, int limit)
    {
        lock (_gate)
            return [.. _users.Values.Concat(_addresses.Values).Where(one => matches(one.Share)).Take(limit).Select(one => one.Id)];
    }

    /// <summary>The rates of the tenants that have recently completed requests.</summary>
    public List<TenantInfo> ActiveTenants()
    {
        lock (_gate)
        {
            var active = _users.Values.Concat(_addresses.Values).Where(tenant => tenant.Rates.HasChanged(tenant.Total));
            return [.. active.Select(Describe)];
        }

        TenantInfo Describe(Tenant tenant) =>
            new() { User = tenant.Id.User, Address = tenant.Id.Address, PerSecond = tenant.Rates.Of(tenant.Total, Now) };
    }

    /// <summary>The rates of the connections that have recently completed requests.</summary>
    public List<ClientConnectionInfo> ActiveConnections(string node)
    {
        lock (_gate) return [.. _connections.Values.Where(open => open.Rates.HasChanged(open.Usage.Total)).Select(Describe)];

        ClientConnectionInfo Describe(ClientConnection connection) => new()
        {
            Id = $"{node}/{connection.Id}",
            Protocol = connection.Protocol,
            Address = connection.Address,
            User = connection.Latest?.Tenant.Id.User,
            Name = connection.Name.Length > 0 ? connection.Name : null,
            PerSecond = connection.Rates.Of(connection.Usage.Total, Now),
        };
    }

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private static Usage Sum(IEnumerable<Tenant> tenants) => tenants.Aggregate(default(Usage), (sum, tenant) => sum + tenant.Total);
}
