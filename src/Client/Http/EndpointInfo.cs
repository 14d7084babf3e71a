using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>What a client learns from <c>GET /lanes</c>.</summary>
/// <param name="ClusterId">The node's cluster.</param>
/// <param name="LanesUseTls">Whether lanes require mutual TLS.</param>
internal sealed record EndpointInfo(Guid ClusterId, bool LanesUseTls = false)
{
    /// <summary>Whether this client should try to connect directly to the owners.</summary>
    public bool AllowsDirectConnections { get; init; } = true;

    /// <summary>True if the cluster's default write quorum is known to be a majority.</summary>
    public bool HasMajorityWrites { get; init; }

    /// <summary>The node's data center; null if the cluster has only one.</summary>
    public string? DataCenter { get; init; }

    /// <summary>True if the node belongs to a development cluster (<see cref="ClusterChoice"/>).</summary>
    public bool IsDevelopment { get; init; }

    /// <exception cref="InvalidDataException">The body is not from a node.</exception>
    public static EndpointInfo Parse(byte[] body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            var root = json.RootElement;
            return new EndpointInfo(root.GetProperty("clusterId").GetGuid(), root.GetProperty("tls").GetBoolean())
            {
                HasMajorityWrites = root.TryGetProperty("majorityWrites", out var majority) && majority.GetBoolean(),
                DataCenter = root.TryGetProperty("dataCenter", out var dataCenter) ? dataCenter.GetString() : null,
                IsDevelopment = root.TryGetProperty("development", out var development) && development.GetBoolean(),
            };
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException("it is not an AkkaKv node", e);
        }
    }
}
