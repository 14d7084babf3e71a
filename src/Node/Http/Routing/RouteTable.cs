namespace AkkaKv.Node;

/// <summary>Collects the routes of the HTTP API, and maps them behind the gates for web pages, cluster IDs and access.</summary>
internal static class RouteTable
{
    /// <summary>All routes by OpenAPI tag, in the order of the document.</summary>
    public static (string Tag, HttpRoute[] Routes)[] Groups =>
    [
        ("Keys",
        [
            .. KeyEndpoints.Routes, .. MultiEndpoints.Routes, CounterEndpoint.Route, UpdateEndpoint.Route, .. LeaseEndpoints.Routes,
            WatchEndpoint.Route, TransactionEndpoint.Route, .. ElementEndpoints.Routes, BatchEndpoint.Route,
        ]),
        ("Monitoring", [.. HealthEndpoints.Routes, LanesEndpoint.Route, .. ConsoleEndpoint.Routes, OpenApiEndpoint.Route]),
        ("Diagnostics",
        [
            StatusEndpoint.Route, RingEndpoint.Route, ExplainEndpoint.Route, HintsEndpoint.Route, EventsEndpoint.Route, DisksEndpoint.Route,
            FinalizeEndpoint.Route, .. ClientEndpoints.Routes,
            ConfigEndpoint.Route, .. FaultInjectionEndpoints.Routes,
        ]),
        ("Repair", [ExchangesEndpoint.Route, .. RepairEndpoints.Routes, .. CompactionEndpoints.Routes, .. SalvageEndpoints.Routes]),
        ("Backup", BackupEndpoints.CreateRoutes()),
        ("Ring changes", [.. ChangeEndpoints.Routes, AffectedKeysEndpoint.Route]),
        ("Access control", [IdentityEndpoint.Route, .. UserEndpoints.Routes]),
        ("Restore", RestoreEndpoints.Routes),
        ("Akka cluster", AkkaEndpoints.Routes),
    ];

    public static IEnumerable<HttpRoute> All => Groups.SelectMany(group => group.Routes);

    public static void Map(IEndpointRouteBuilder host)
    {
        var ownServices = NodeServices.Of(host.ServiceProvider);
        var settings = (ownServices ?? host.ServiceProvider).GetService<NodeSettings>();
        var group = host.MapGroup("");
        // A group's conventions wrap those of its routes, and later ones wrap earlier ones, so PageGate runs first.
        ClusterGate.Guard(group);
        group.Guard();
        if (ownServices is not null) NodeServices.AddToRequests(group, ownServices);
        foreach (var route in All)
        {
            if (route.Handler is null || route.Condition?.Invoke(settings) == false) continue;
            // Every GET route also accepts HEAD (RFC 9110, 9.1), which uptime checkers use.
            string[] methods = HttpMethods.IsGet(route.Method) ? [HttpMethods.Get, HttpMethods.Head] : [route.Method];
            var mapped = group.MapMethods(route.Pattern, methods, route.Handler);
            if (route.IsOverridable) mapped.WithOrder(1);
            mapped.Finally(endpoint => AccessGate.Guard((RouteEndpointBuilder)endpoint, route));
        }
    }
}
