using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which of a node's listeners give access to the keys to anyone on the network.</summary>
internal static class ListenerExposure
{
    public const string Akka = "akka";
    public const string Lanes = "lanes";
    public const string Http = "http";
    public const string Redis = "redis";

    /// <param name="settings">The node's settings.</param>
    /// <param name="mode">The access control mode of the cluster.</param>
    /// <param name="servesHttp">False for an embedded node, whose host owns the HTTP listener.</param>
    public static IEnumerable<string> Open(NodeSettings settings, AccessMode mode, bool servesHttp)
    {
        if (!settings.Security.IsAkkaPortProtected) yield return Akka;
        if (mode == AccessMode.Enforced) yield break;
        if (settings.Security.Remote is null && !HostText.IsLoopback(settings.RemoteHost)) yield return Lanes;
        // HTTPS encrypts, but does not authenticate clients.
        if (servesHttp && !HostText.IsLoopback(settings.HttpHost)) yield return Http;
        if (settings.Redis is { } redis && !HostText.IsLoopback(redis.Host)) yield return Redis;
    }
}
