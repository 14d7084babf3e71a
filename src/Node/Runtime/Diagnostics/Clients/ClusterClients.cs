using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Whether a member had the connection that it was asked to close.</summary>
internal sealed record DisconnectAnswer(bool WasOpen);

/// <summary>Gathers the busiest clients of all members, and closes their connections.</summary>
internal sealed class ClusterClients
{
    private const int Shown = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);

    private readonly MemberQuery<int, ClientsResponse> _list;
    private readonly MemberQuery<long, DisconnectAnswer> _disconnect;

    public ClusterClients(string node, RequestMonitor monitor, MemberQueries members)
    {
        _list = members.Define("clients", Patience, (int count) => Task.FromResult(new ClientsResponse
        {
            Tenants = Busiest(monitor.Clients.ActiveTenants(), tenant => tenant.PerSecond, count),
            Connections = Busiest(monitor.Clients.ActiveConnections(node), connection => connection.PerSecond, count),
            HotKeys = [.. SelfReport.Describe(monitor.HotKeys)],
        }));
        _disconnect = members.Define("disconnect", MemberQueries.Timeout, (long id) =>
            Task.FromResult(new DisconnectAnswer(monitor.Clients.TryDisconnect(id))));
    }

    public async Task<ClientsResponse> ListAsync(Ring ring)
    {
        var (answers, missing) = await MemberQueries.AskAllAsync(ring, _list, Shown).ConfigureAwait(false);
        var tenants = answers.SelectMany(answer => answer.Tenants)
            .GroupBy(tenant => (tenant.User, tenant.Address))
            .Select(same => same.First() with { PerSecond = Sum([.. same.Select(tenant => tenant.PerSecond)]) });
        var keys = answers.SelectMany(answer => answer.HotKeys)
            .GroupBy(hot => (hot.Key, hot.Key64))
            .Select(same => same.First() with { PerSecond = same.Sum(hot => hot.PerSecond) });
        return new ClientsResponse
        {
            Tenants = Busiest([.. tenants], tenant => tenant.PerSecond, Shown),
            Connections = Busiest([.. answers.SelectMany(answer => answer.Connections)], connection => connection.PerSecond, Shown),
            HotKeys = [.. keys.OrderByDescending(hot => hot.PerSecond).Take(Shown)],
            MissingNodes = missing,
        };
    }

    /// <summary>Returns null if the member does not respond.</summary>
    public Task<DisconnectAnswer?> DisconnectAsync(RingMember member, long connection) => _disconnect(member, connection);

    /// <summary>Time shows the cost of requests better than their number or size does.</summary>
    private static List<T> Busiest<T>(List<T> clients, Func<T, UsageInfo> usageOf, int count) =>
        [.. clients.OrderByDescending(one => usageOf(one).InFlight).ThenByDescending(one => usageOf(one).Requests).Take(count)];

    private static UsageInfo Sum(List<UsageInfo> rates) => new()
    {
        Requests = Math.Round(rates.Sum(rate => rate.Requests), 1),
        Bytes = Math.Round(rates.Sum(rate => rate.Bytes), 1),
        Errors = Math.Round(rates.Sum(rate => rate.Errors), 1),
        Throttled = Math.Round(rates.Sum(rate => rate.Throttled), 1),
        InFlight = Math.Round(rates.Sum(rate => rate.InFlight), 3),
    };
}
