using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The certificate and CAs of Akka.Remote, lanes and row streams, for both incoming and outgoing connections.</summary>
/// <remarks>
/// Akka.Remote is stricter about a replaceable certificate than about a fixed one (<see cref="CertificateRules.ForAkka"/>). If the
/// certificate does not qualify when the actor system starts, Akka gets it as a fixed one, so that the node still starts.
/// </remarks>
internal sealed class RemoteListenerCertificate(PeerTls tls, ClientAuthorities? clients) : IListenerCertificate
{
    private volatile FixedCertificate? _fixedInAkka;

    private sealed record FixedCertificate(X509Certificate2 Certificate, string Reason);

    public string Listener => "remote";

    public IReadOnlyList<X509Certificate2> Chain =>
        _fixedInAkka is { } inAkka ? [.. tls.OwnChain(), inAkka.Certificate] : tls.OwnChain();

    public string? RestartReason =>
        _fixedInAkka is { } inAkka && inAkka.Certificate.Thumbprint != tls.Certificate.Thumbprint ? inAkka.Reason : null;

    /// <summary>Returns the TLS setup for a new actor system.</summary>
    public Setup ToAkkaSetup(DateTimeOffset now)
    {
        var certificate = tls.Certificate;
        _fixedInAkka = CertificateRules.ForAkka(certificate, now) is { } reason ? new FixedCertificate(certificate, reason) : null;
        return _fixedInAkka is null ? tls.ToRenewableSetup() : tls.ToSetup();
    }

    public string? TryReplace(X509Certificate2? certificate, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        var obstacle = _fixedInAkka is null ? CertificateRules.ForAkka(certificate, now) : CertificateRules.Validity(certificate, now);
        if (obstacle is not null) return obstacle;
        var next = tls.With(certificate, authorities);
        // Nodes normally share their trust settings, so peers would reject a certificate that this node rejects. A node that does not
        // trust its own certificate, such as one that pins only its peers, cannot make that check.
        if (!next.Accepts(certificate, out var reason) && (authorities.Count > 0 || tls.Accepts(tls.Certificate, out _)))
            return $"other nodes would reject this node, because {reason}";
        if (clients is not null && ClientAuthorities.Overlap(clients.Current, next) is { } overlap) return overlap;
        tls.Replace(next);
        return null;
    }
}
