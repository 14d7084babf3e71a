using System.Collections.Immutable;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport.DotNetty;

namespace AkkaKv.Protocol;

/// <summary>
/// The mutual TLS configuration for one end of a node-to-node or client-to-node connection: its certificate and the rules for accepting
/// peers.
/// </summary>
/// <remarks>
/// A peer is accepted if its certificate is signed by one of the configured CAs or is pinned. The system trust store is ignored, because
/// anyone with a public certificate could otherwise connect. Host names are not verified, because all peers are equally trusted. The CA
/// must therefore issue certificates for this cluster only. It may be an intermediate (<see cref="TrustAnchors"/>).
/// <para>A certificate file may include intermediate CA certificates, which are sent with it. Akka cannot be given intermediates directly
/// and sends only those in the platform's store (<see cref="ShareIntermediates"/>). Because adding them there can fail, the local
/// intermediates are also used to verify peers, which usually share them.</para>
/// <para>A node replaces its certificate and CAs when their files change. Each handshake uses the ones that are current when it starts,
/// and established connections are not affected.</para>
/// </remarks>
internal sealed class PeerTls
{
    /// <summary>The intermediate CA certificates that were loaded from the same file as each certificate.</summary>
    private static readonly ConditionalWeakTable<X509Certificate2, X509Certificate2Collection> Intermediates = [];

    private readonly ImmutableHashSet<string> _pinned;
    private volatile Credentials _current;

    /// <summary>Creates a TLS configuration.</summary>
    /// <param name="certificate">The local certificate, with its private key.</param>
    /// <param name="authorities">The trusted CA certificates. May be empty if certificates are pinned.</param>
    /// <param name="pinned">The hexadecimal SHA-256 fingerprints of trusted peer certificates. Colons are allowed.</param>
    /// <exception cref="ArgumentException">The private key is missing, or there is neither a CA nor a pinned certificate.</exception>
    public PeerTls(X509Certificate2 certificate, X509Certificate2Collection authorities, IEnumerable<string> pinned)
    {
        if (!certificate.HasPrivateKey) throw new ArgumentException("The certificate has no private key.", nameof(certificate));
        _pinned = [.. pinned.Select(Digits)];
        if (authorities.Count == 0 && _pinned.IsEmpty)
            throw new ArgumentException("Specify at least one CA certificate or pinned certificate.", nameof(authorities));
        var context = SslStreamCertificateContext.Create(certificate, IntermediatesOf(certificate), offline: true);
        _current = new Credentials(certificate, context, authorities);
    }

    /// <summary>The parts of the configuration that are replaced together.</summary>
    private sealed record Credentials(
        X509Certificate2 Certificate, SslStreamCertificateContext Context, X509Certificate2Collection Authorities);

    /// <summary>The local certificate.</summary>
    public X509Certificate2 Certificate => _current.Certificate;

    /// <summary>The certificate chain presented to peers.</summary>
    private SslStreamCertificateContext CertificateContext => _current.Context;

    /// <summary>Reads a certificate with its private key.</summary>
    /// <param name="certificateFile">A PEM, DER or PKCS#12 file.</param>
    /// <param name="keyFile">The PEM file with the private key; empty if the certificate's file contains it.</param>
    /// <param name="password">The password of the private key; empty for none.</param>
    /// <exception cref="CryptographicException">A file cannot be read.</exception>
    public static X509Certificate2 ReadCertificate(string certificateFile, string keyFile = "", string password = "")
    {
        var (certificate, all) = new CertificateFile(certificateFile).ReadWithKey(keyFile, password);
        Intermediates.Add(certificate, [.. all.Where(other => other.Thumbprint != certificate.Thumbprint)]);
        return certificate;
    }

    /// <summary>Returns the intermediate CA certificates that <see cref="ReadCertificate"/> found in a certificate's file.</summary>
    public static X509Certificate2Collection IntermediatesOf(X509Certificate2 certificate) =>
        Intermediates.TryGetValue(certificate, out var beside) ? beside : [];

    /// <summary>Reads CA certificates from a PEM or DER file. If it has a readable certificate, unreadable parts are skipped.</summary>
    /// <exception cref="CryptographicException">The file has only unreadable certificates.</exception>
    public static X509Certificate2Collection ReadAuthorities(string file) => ReadAuthorities(file, out _);

    /// <summary>Reads CA certificates from a PEM or DER file, and reports an unreadable part.</summary>
    /// <param name="file">The file.</param>
    /// <param name="skipped">The first part that could not be read and why, as a clause; null if there is none.</param>
    /// <exception cref="CryptographicException">The file has only unreadable certificates.</exception>
    public static X509Certificate2Collection ReadAuthorities(string file, out string? skipped)
    {
        var authorities = new CertificateFile(file).ReadCertificates(out skipped);
        return authorities.Count == 0 && skipped is not null ? throw new CryptographicException(skipped) : authorities;
    }

    /// <summary>Returns the SHA-256 fingerprint used to pin a certificate.</summary>
    public static string FingerprintOf(X509Certificate2 certificate) => certificate.GetCertHashString(HashAlgorithmName.SHA256);

    /// <summary>Checks whether a peer's certificate is trusted.</summary>
    /// <param name="peer">The peer's certificate, or null if it presented none.</param>
    /// <param name="reason">The reason for rejection, or an empty string.</param>
    public bool Accepts(X509Certificate2? peer, out string reason) => Accepts(peer, null, out reason);

    /// <summary>Checks whether a peer's certificate is trusted, using any intermediate certificates that the peer sent.</summary>
    /// <param name="peer">The peer's certificate, or null if it presented none.</param>
    /// <param name="sent">The chain passed to the validation callback, which holds the peer's intermediates, or null.</param>
    /// <param name="reason">The reason for rejection, or an empty string.</param>
    public bool Accepts(X509Certificate2? peer, X509Chain? sent, out string reason)
    {
        reason = "";
        if (peer is null)
        {
            reason = "it presented no certificate";
            return false;
        }

        var now = DateTime.Now;
        if (now < peer.NotBefore || now > peer.NotAfter)
            reason = $"its certificate is only valid from {peer.NotBefore:u} to {peer.NotAfter:u}";
        else if (_pinned.Contains(FingerprintOf(peer))) return true;
        else if (_current.Authorities.Count == 0) reason = "its certificate is not pinned";
        else if (IsSigned(peer, sent, out reason)) return true;
        return false;
    }

    /// <summary>True if peers with certificates from a CA would be accepted: it is one of the trusted CAs, or is below one.</summary>
    internal bool TrustsAuthority(X509Certificate2 authority) =>
        _current.Authorities.Any(trusted => TrustAnchors.IsSameAuthority(trusted, authority))
        || (_current.Authorities.Count > 0 && IsSigned(authority, sent: null, out _));

    /// <summary>Creates a configuration with the same pinned certificates, which can be checked before <see cref="Replace"/>.</summary>
    /// <exception cref="ArgumentException">The private key is missing, or there is neither a CA nor a pinned certificate.</exception>
    internal PeerTls With(X509Certificate2 certificate, X509Certificate2Collection authorities) => new(certificate, authorities, _pinned);

    /// <summary>Uses the certificate and the CAs of another configuration for all later handshakes.</summary>
    internal void Replace(PeerTls next)
    {
        next.ShareIntermediates();
        // The old certificate is not disposed, because handshakes in progress may still use it.
        _current = next._current;
    }

    /// <summary>The local certificate, followed by the CA certificates that it depends on.</summary>
    internal IReadOnlyList<X509Certificate2> OwnChain()
    {
        var certificate = Certificate;
        using var chain = new X509Chain { ChainPolicy = NewPolicy() };
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.Build(certificate);
        return [certificate, .. chain.ChainElements.Skip(1).Select(element => element.Certificate)];
    }

    /// <summary>The options for outgoing lane connections, which do not use Akka.</summary>
    internal SslClientAuthenticationOptions ToConnect(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = CertificateContext,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        RemoteCertificateValidationCallback = (_, peer, sent, _) => Accepts(peer as X509Certificate2, sent, out var _),
    };

    /// <summary>The options for incoming lane connections, which do not use Akka.</summary>
    internal SslServerAuthenticationOptions ToAccept() => new()
    {
        ServerCertificateContext = CertificateContext,
        ClientCertificateRequired = true,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        RemoteCertificateValidationCallback = (_, peer, sent, _) => Accepts(peer as X509Certificate2, sent, out var _),
    };

    /// <summary>Returns the actor system setup for this configuration. The system must also include <see cref="Hocon"/>.</summary>
    public Setup ToSetup()
    {
        ShareIntermediates();
        return new DotNettySslSetup(
            Certificate, suppressValidation: false, requireMutualAuthentication: true, validateCertificateHostname: false, ValidateForAkka);
    }

    /// <summary>
    /// Like <see cref="ToSetup"/>, but Akka also presents the certificates from <see cref="Replace"/>. It then requires each certificate to
    /// be currently valid and to allow both server and client authentication.
    /// </summary>
    internal Setup ToRenewableSetup()
    {
        ShareIntermediates();
        return DotNettySslSetup.FromSource(
            TlsCertificateSource.FromCallback(() => Certificate),
            suppressValidation: false, requireMutualAuthentication: true, validateCertificateHostname: false, ValidateForAkka);
    }

    /// <summary>The configuration that <see cref="ToSetup"/> needs.</summary>
    public const string Hocon = "akka.remote.dot-netty.tcp.enable-ssl = true";

    /// <summary>
    /// Adds the intermediates to the current user's intermediate CA store, where the platform looks for them when Akka presents the
    /// certificate. This does not make them trusted. If the store is not writable, peers must already have the intermediates.
    /// </summary>
    private void ShareIntermediates()
    {
        var own = IntermediatesOf(Certificate);
        if (own.Count == 0) return;
        try
        {
            using var store = new X509Store(StoreName.CertificateAuthority, StoreLocation.CurrentUser, OpenFlags.ReadWrite);
            foreach (var authority in own.Where(authority => !store.Certificates.Contains(authority))) store.Add(authority);
        }
        catch (Exception e)
            when (e is CryptographicException or PlatformNotSupportedException or IOException or UnauthorizedAccessException)
        {
            // For example in a container with a read-only file system.
        }
    }

    private bool ValidateForAkka(X509Certificate2? peer, X509Chain? sent, string remote, SslPolicyErrors errors, ILoggingAdapter log)
    {
        if (Accepts(peer, sent, out var reason)) return true;
        log.Warning("Rejected the TLS connection with {0}: {1}", remote, reason);
        return false;
    }

    private X509ChainPolicy NewPolicy()
    {
        var (certificate, _, authorities) = _current;
        var policy = TrustAnchors.PolicyOf(authorities);
        policy.ExtraStore.AddRange(authorities);
        policy.ExtraStore.AddRange(IntermediatesOf(certificate));
        return policy;
    }

    private bool IsSigned(X509Certificate2 peer, X509Chain? sent, out string reason)
    {
        var defect = TrustAnchors.Validate(peer, NewPolicy(), sent?.ChainPolicy.ExtraStore ?? []);
        reason = defect is null
            ? ""
            : $"its certificate ({peer.Subject}, issued by {peer.Issuer}) is not signed by a trusted CA: {defect}. "
                + "If that issuer belongs to this cluster, add its certificate to ca.crt or authorities-file";
        return defect is null;
    }

    private static string Digits(string fingerprint) => fingerprint.Replace(":", "", StringComparison.Ordinal).Trim().ToUpperInvariant();
}
