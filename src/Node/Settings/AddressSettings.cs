namespace AkkaKv.Node;

/// <summary>The addresses that a node listens on and advertises. <see cref="NodeSettings"/> documents each one.</summary>
internal sealed record AddressSettings(
    string RemoteHost,
    int RemotePort,
    string PublicHost,
    int PublicPort,
    string HttpHost,
    int HttpPort,
    int LanePort,
    int PublicLanePort)
{
    /// <summary>A loopback listener with another public host is not local, because a proxy or a tunnel leads to it.</summary>
    public bool IsAkkaPortLocal => HostText.IsLoopback(RemoteHost) && HostText.IsLoopback(PublicHost);

    public static AddressSettings Read(SettingsReader read)
    {
        var remoteHost = read.Host("akkakv.remote.host");
        return new AddressSettings(
            RemoteHost: remoteHost,
            RemotePort: read.Number("akkakv.remote.port", 0, 65535),
            PublicHost: ReadPublicHost(read, remoteHost),
            PublicPort: read.Number("akkakv.remote.public-port", 0, 65535),
            HttpHost: read.Host("akkakv.http.host"),
            HttpPort: read.Number("akkakv.http.port", 0, 65535),
            LanePort: read.Number("akkakv.lanes.port", 0, 65535),
            PublicLanePort: read.Number("akkakv.lanes.public-port", 0, 65535));
    }

    /// <summary>Reports listeners that would bind the same port on the same address.</summary>
    public void CheckPorts(SettingsReader read, int metricsPort, RedisSettings? redis)
    {
        (string Key, string Host, int Port)[] servers =
        [
            ("akkakv.remote.port", RemoteHost, RemotePort),
            ("akkakv.http.port", HttpHost, HttpPort),
            ("akkakv.lanes.port", RemoteHost, LanePort),
            ("akkakv.metrics.port", HttpHost, metricsPort),
            ("akkakv.redis.port", redis?.Host ?? "", redis?.Port ?? 0),
        ];
        for (var later = 1; later < servers.Length; later++)
        {
            foreach (var earlier in servers[..later])
            {
                var (key, host, port) = servers[later];
                var hostsOverlap = host == earlier.Host || HostText.IsAny(host) || HostText.IsAny(earlier.Host);
                if (port != 0 && port == earlier.Port && hostsOverlap && read.AreValid(key, earlier.Key))
                    read.Fail(key, $"is {port}, the same as {earlier.Key}; choose a different port", earlier.Key);
            }
        }
    }

    private static string ReadPublicHost(SettingsReader read, string remoteHost)
    {
        const string Key = "akkakv.remote.public-host";
        var isOwn = read.Text(Key).Length > 0;
        // Akka connects to the wildcard 0.0.0.0 through loopback, so a single node needs no public host.
        if (!isOwn && remoteHost == "*") return "0.0.0.0";
        var host = isOwn ? read.Host(Key) : remoteHost;
        if (HostText.HasZone(host))
        {
            var key = isOwn ? Key : "akkakv.remote.host";
            read.Fail(
                key,
                $"is {read.Text(key)}, whose IPv6 zone is only valid on this machine; set {Key} to an address that other nodes can reach");
        }

        return host;
    }
}
