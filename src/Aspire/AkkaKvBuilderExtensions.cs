using System.Globalization;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Adds a local AkkaKv cluster to an Aspire app host.</summary>
public static class AkkaKvBuilderExtensions
{
    private const int NodesLimit = 32;

    /// <summary>
    /// Adds a cluster that starts empty in each run, and is healthy when all of its nodes are ready. It requires <c>akkakv</c> on the
    /// <c>PATH</c>; use <c>WithCommand</c> for another location. A development cluster is never deployed: when the application is
    /// published, the resource becomes a connection string parameter with the same name.
    /// </summary>
    /// <param name="builder">The app host.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="nodes">The number of nodes, from 1 to 32.</param>
    /// <param name="httpPort">The first HTTP port, with one per node; null for free ones.</param>
    /// <param name="remotePort">The first Akka port, with one per node; null for free ones.</param>
    public static IResourceBuilder<AkkaKvResource> AddAkkaKv(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        int nodes = 3,
        int? httpPort = null,
        int? remotePort = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, NodesLimit);
        PortRanges.Validate(httpPort, nodes);
        PortRanges.Validate(remotePort, nodes);

        var resource = new AkkaKvResource(name, builder.AppHostDirectory);
        if (builder.ExecutionContext.IsPublishMode)
        {
            resource.ConnectionStringExpression = builder.AddConnectionString(name).Resource.ConnectionStringExpression;
            return builder.CreateResourceBuilder(resource);
        }

        var firstHttp = httpPort ?? PortRanges.FindFree(nodes);
        var firstRemote = remotePort ?? PortRanges.FindFree(nodes);
        var cluster = builder.AddResource(resource)
            .WithArgs("dev", "--nodes", Text(nodes), "--http-port", Text(firstHttp), "--remote-port", Text(firstRemote))
            // The default Redis port may be meant for a Redis resource that has not started yet.
            .WithArgs("--redis-port", "off")
            .WithArgs(context =>
            {
                // The cluster outlives the app host by a few seconds, so only it can delete its data.
                context.Args.Add(resource.DataDirectory is null ? "--temporary" : "--data");
                if (resource.DataDirectory is { } directory) context.Args.Add(directory);
            });
        resource.ConnectionStringExpression = AddEndpoints(cluster, nodes, firstHttp);
        return cluster;
    }

    /// <summary>Keeps the data and logs between runs.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">A directory, which is relative to the app host's and is created if necessary.</param>
    public static IResourceBuilder<AkkaKvResource> WithDataDirectory(this IResourceBuilder<AkkaKvResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        builder.Resource.DataDirectory = Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
        return builder;
    }

    /// <summary>Overrides a setting on every node.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="key">The setting, such as <c>akkakv.log-level</c>.</param>
    /// <param name="value">Its value in HOCON, such as <c>debug</c> or <c>["lock/"]</c>.</param>
    public static IResourceBuilder<AkkaKvResource> WithSetting(this IResourceBuilder<AkkaKvResource> builder, string key, string value)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        ArgumentException.ThrowIfNullOrEmpty(value);
        return builder.WithArgs("--set", $"{key}={value}");
    }

    /// <summary>Gives each node an endpoint and a health check. Returns the list of their addresses.</summary>
    private static ReferenceExpression AddEndpoints(IResourceBuilder<AkkaKvResource> cluster, int nodes, int firstPort)
    {
        var addresses = new ReferenceExpressionBuilder();
        for (var index = 0; index < nodes; index++)
        {
            var node = $"n{Text(index + 1)}";
            // Clients learn the nodes' own addresses from the cluster, so a proxy would be bypassed.
            cluster.WithHttpEndpoint(port: firstPort + index, name: node, isProxied: false)
                .WithEndpoint(node, endpoint => endpoint.TargetHost = "127.0.0.1")
                .WithHttpHealthCheck("/health/ready", endpointName: node);
            if (index > 0) addresses.AppendLiteral(",");
            addresses.Append($"{cluster.GetEndpoint(node)}");
        }

        return addresses.Build();
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
