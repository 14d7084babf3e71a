using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>The certificates of a node's listeners. <see cref="CertificateActor"/> checks their files.</summary>
internal sealed class NodeCertificates
{
    public NodeCertificates(SecuritySettings security, TimeProvider time)
    {
        if (security is { Remote: { } tls, RemoteFiles: { } remote })
        {
            Remote = new RemoteListenerCertificate(tls, security.Clients);
            Reloaders = Reloaders.Add(new CertificateReloader(remote, Remote, time));
        }

        if (security is { Https: { } https, HttpFiles: { } http })
            Reloaders = Reloaders.Add(new CertificateReloader(http, new ServerListenerCertificate("http", https), time));
        if (security is { Redis: { } redis, RedisFiles: { } redisFiles })
            Reloaders = Reloaders.Add(new CertificateReloader(redisFiles, new ServerListenerCertificate("redis", redis), time));
        if (security is { Clients: { } clients, ClientFiles: { } clientFiles })
            Reloaders = Reloaders.Add(new CertificateReloader(clientFiles, new ClientAuthorityFile(clients, security.Remote), time));
    }

    /// <summary>The certificate for other nodes and Akka clients; null without TLS.</summary>
    public RemoteListenerCertificate? Remote { get; }

    /// <summary>One reloader for each group of listeners that uses TLS.</summary>
    public ImmutableArray<CertificateReloader> Reloaders { get; } = [];

    public IEnumerable<CertificateState> States => Reloaders.Select(reloader => reloader.State);
}
