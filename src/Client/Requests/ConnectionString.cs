namespace AkkaKv.Protocol;

/// <summary>A comma-separated list of endpoints, optionally followed by <c>;ClusterId=ID</c>.</summary>
internal readonly record struct ConnectionString(string Endpoints, Guid? ClusterId)
{
    private const string ClusterIdKey = ";ClusterId=";

    /// <exception cref="ArgumentException">The cluster ID is invalid.</exception>
    public static ConnectionString Parse(string text)
    {
        var start = text.LastIndexOf(ClusterIdKey, StringComparison.OrdinalIgnoreCase);
        if (start < 0) return new ConnectionString(text, null);
        return Guid.TryParse(text.AsSpan(start + ClusterIdKey.Length).TrimEnd("; "), out var clusterId)
            ? new ConnectionString(text[..start], clusterId)
            : throw new ArgumentException("The ClusterId in the connection string is not a GUID. 'akkakv status' shows the cluster's ID.");
    }
}
