using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>What a client learns from <c>GET /lanes</c>.</summary>
/// <param name="ClusterId">Null from an older node, which does not accept batches and must be reached over its lane.</param>
/// <param name="Lanes">The advertised lane addresses.</param>
/// <param name="LanesUseTls">Whether lanes require mutual TLS.</param>
internal sealed record EndpointInfo(Guid? ClusterId, IReadOnlyList<string> Lanes, bool LanesUseTls = false)
{
    /// <summary>Whether this client should try to connect directly to the owners.</summary>
    public bool AllowsDirectConnections { get; init; } = true;

    /// <summary>True if the cluster's default write quorum is known to be a majority.</summary>
    public bool HasMajorityWrites { get; init; }

    /// <summary>The node's data center; null if the cluster has only one, or the node runs an earlier release.</summary>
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
            return new EndpointInfo(
                root.TryGetProperty("clusterId", out var id) ? id.GetGuid() : null,
                [
                    .. root.GetProperty("nodes").EnumerateArray()
                        .Where(node => node.GetProperty("port").ValueKind == JsonValueKind.Number)
                        .Select(node => FormattableString.Invariant($"{node.GetProperty("host")}:{node.GetProperty("port").GetUInt16()}")),
                ],
                root.TryGetProperty("tls", out var tls) && tls.GetBoolean())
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
