using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The busiest clients of the last five to ten seconds.")]
internal sealed record ClientsResponse
{
    [Description("Users, and the addresses of clients without a login, busiest first.")]
    public IReadOnlyList<TenantInfo> Tenants { get; set; } = [];

    public IReadOnlyList<ClientConnectionInfo> Connections { get; set; } = [];

    [Description("The keys that requests name most often, except those that the caller may not read.")]
    public IReadOnlyList<HotKeyInfo> HotKeys { get; set; } = [];

    [Description("The members that did not respond.")]
    public IReadOnlyList<string> MissingNodes { get; set; } = [];
}

[Description("The load of one user or address, on all nodes together.")]
internal sealed record TenantInfo
{
    public string? User { get; set; }

    [Description("Present for clients without a login.")]
    public string? Address { get; set; }

    public UsageInfo PerSecond { get; set; } = new();
}

[Description("The load of one connection.")]
internal sealed record ClientConnectionInfo
{
    [Description("The node's name, a slash and a number.")]
    public string Id { get; set; } = "";

    [Description("http, lane, redis, actor or embedded.")]
    public string Protocol { get; set; } = "";

    public string Address { get; set; } = "";

    [Description("The user of the latest request.")]
    public string? User { get; set; }

    [Description("The name from CLIENT SETNAME.")]
    public string? Name { get; set; }

    public UsageInfo PerSecond { get; set; } = new();
}

[Description("Rates per second.")]
internal sealed record UsageInfo
{
    [Description("Each key of a multi-key request counts as one.")]
    public double Requests { get; set; }

    [Description("The keys and values of requests and responses.")]
    public double Bytes { get; set; }

    public double Errors { get; set; }

    [Description("Requests that fair admission or a rate limit has delayed or rejected.")]
    public double Throttled { get; set; }

    [Description("Seconds of request time, which is the mean number of requests in flight.")]
    public double InFlight { get; set; }
}

[Description("A connection that has been closed.")]
internal sealed record DisconnectResponse
{
    public string Id { get; set; } = "";
}
