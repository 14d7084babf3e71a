using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>Publishes the usage of each user as metrics.</summary>
internal static class UserMeters
{
    public static void Show(Meter meter, RequestMonitor monitor)
    {
        meter.CreateObservableGauge(
            "akkakv.requests.fair_window", () => monitor.Fairness.Window ?? 0, "{request}",
            "Requests that fair admission allows each user in flight; 0 for no limit");
        Add("akkakv.user.requests", "{request}", "Requests that this node has received, by user", usage => usage.Requests);
        Add("akkakv.user.io", "By", "Bytes of keys and values in requests and responses, by user", usage => usage.Bytes);
        Add("akkakv.user.errors", "{request}", "Requests that failed or were denied, by user", usage => usage.Errors);
        Add("akkakv.user.throttled", "{request}",
            "Requests that fair admission or a rate limit delayed or rejected, by user", usage => usage.Throttled);

        void Add(string name, string unit, string description, Func<Usage, long> valueOf) => meter.CreateObservableCounter(
            name,
            () => monitor.Clients.TotalsByUser()
                .Select(user => new Measurement<long>(valueOf(user.Total), new KeyValuePair<string, object?>("user", user.User))),
            unit,
            description);
    }
}
