using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The CAs whose certificates log in as users. Thread-safe.</summary>
/// <remarks>
/// They are separate from the CAs of nodes, because every release accepts any certificate from those as a node, whatever its subject or
/// key usage. A client certificate therefore fails the node check of every release, without that check having to know about clients.
/// </remarks>
/// <param name="initial">The CAs that were read at startup.</param>
/// <param name="nodes">The trust between nodes; null for plaintext.</param>
internal sealed class ClientAuthorities(X509Certificate2Collection initial, PeerTls? nodes)
{
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";
    private const string CommonName = "2.5.4.3";

    private volatile X509Certificate2Collection _current = initial;

    /// <summary>Replaced, never modified.</summary>
    public X509Certificate2Collection Current
    {
        get => _current;
        set => _current = value;
    }

    /// <summary>Why client CAs cannot be used with a trust between nodes, as a clause; null if they can.</summary>
    public static string? Overlap(X509Certificate2Collection clients, PeerTls? nodes) =>
        clients.FirstOrDefault(authority => nodes?.TrustsAuthority(authority) == true) is { } shared
            ? $"the client CA {shared.Subject} is also trusted for nodes, so its certificates could act as nodes"
            : null;

    /// <summary>Makes a handshake ask for a client certificate. A client without one, or with any other, can still connect.</summary>
    /// <param name="handshake">The options of one handshake.</param>
    /// <param name="identified">Receives the certificate if it names a user. It counts only once the handshake has succeeded.</param>
    public void Request(SslServerAuthenticationOptions handshake, Action<ClientCertificate> identified)
    {
        handshake.ClientCertificateRequired = true;
        // A resumed session does not repeat the client's intermediate certificates.
        handshake.AllowTlsResume = false;
        handshake.CertificateChainPolicy = NewPolicy();
#pragma warning disable CA5359 // An untrusted certificate is ignored, so it grants no more than a missing one.
        handshake.RemoteCertificateValidationCallback = (_, peer, sent, _) =>
        {
            if (Identify(peer as X509Certificate2, sent) is { } client) identified(client);
            return true;
        };
#pragma warning restore CA5359
    }

    /// <summary>Returns null unless a client CA has signed the certificate for one name. A node's certificate is never a login.</summary>
    /// <param name="peer">The peer's certificate, or null if it presented none.</param>
    /// <param name="sent">The chain passed to the validation callback, which holds the peer's intermediates.</param>
    public ClientCertificate? Identify(X509Certificate2? peer, X509Chain? sent)
    {
        if (peer is null || UserOf(peer) is not { } user) return null;
        var (now, policy) = (DateTime.Now, NewPolicy());
        var isCurrent = peer.NotBefore <= now && now <= peer.NotAfter;
        // An expired certificate is still recognized, so that its holder gets an error instead of becoming anonymous.
        if (!isCurrent) policy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return TrustAnchors.Validate(peer, policy, sent?.ChainPolicy.ExtraStore ?? []) is null && nodes?.Accepts(peer, sent, out _) != true
            ? new ClientCertificate(user, isCurrent, CertificateIssuance.Of(peer).IssuedAt)
            : null;
    }

    private static string? UserOf(X509Certificate2 certificate) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => part.HasMultipleElements || part.GetSingleElementType().Value == CommonName)
            .ToList() is [{ HasMultipleElements: false } name] ? name.GetSingleElementValue() : null;

    private X509ChainPolicy NewPolicy()
    {
        var policy = TrustAnchors.PolicyOf(_current);
        // Anyone can present a certificate, so the node must not fetch the URLs in it.
        policy.DisableCertificateDownloads = true;
        policy.ApplicationPolicy.Add(new(ClientAuthentication));
        return policy;
    }
}

/// <summary>A certificate from a client CA.</summary>
/// <param name="User">The common name of its subject.</param>
/// <param name="IsCurrent">False if it had expired or was not yet valid at the handshake.</param>
/// <param name="IssuedAt">When it was issued, which decides whether it is revoked.</param>
internal sealed record ClientCertificate(string User, bool IsCurrent, DateTimeOffset IssuedAt);
