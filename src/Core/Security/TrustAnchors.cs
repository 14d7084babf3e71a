using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Protocol;

/// <summary>
/// Validates certificates against private CAs, each of which is a trust anchor (RFC 5280, section 6.1), whether it is a root or an
/// intermediate. Trusting an intermediate does not trust its root, or the root's other intermediates.
/// </summary>
/// <remarks>
/// The platform's <see cref="X509ChainTrustMode.CustomRootTrust"/> ends a chain only at a self-signed certificate. For an intermediate,
/// the platform still builds and checks the chain, and this class accepts it if the only errors lie above the anchor.
/// </remarks>
internal static class TrustAnchors
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <summary>Creates client options that trust only the given CAs. The server's host name and key usage are verified.</summary>
    /// <param name="authorities">The root or intermediate CA certificates. Revocation is not checked.</param>
    public static SslClientAuthenticationOptions ForClient(X509Certificate2Collection authorities)
    {
        var policy = PolicyOf(authorities);
        return new() { CertificateChainPolicy = policy, RemoteCertificateValidationCallback = ServerValidation(policy, next: null) };
    }

    /// <summary>The policy that trusts only the given CAs. Private CAs rarely publish revocation lists, so none are checked.</summary>
    internal static X509ChainPolicy PolicyOf(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    /// <summary>Returns the validation callback for a client whose policy may trust intermediates.</summary>
    /// <param name="policy">The client's policy.</param>
    /// <param name="next">The application's own callback, which makes the final decision; null for none.</param>
    internal static RemoteCertificateValidationCallback? ServerValidation(
        X509ChainPolicy? policy, RemoteCertificateValidationCallback? next)
    {
        if (policy is null || IntermediateAnchorsOf(policy).Count == 0) return next;
        var forServers = policy.Clone();
        if (forServers.ApplicationPolicy.Count == 0) forServers.ApplicationPolicy.Add(new(ServerAuthentication));
        return (sender, certificate, chain, errors) =>
        {
            string? defect = null;
            if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && certificate is X509Certificate2 server)
            {
                defect = ValidateToIntermediate(server, forServers, chain?.ChainPolicy.ExtraStore ?? []);
                if (defect is null) errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
            }

            if (next is not null) return next(sender, certificate, chain, errors);
            // Returning false would report only that a callback rejected the certificate.
            return errors == SslPolicyErrors.None
                ? true
                : throw new AuthenticationException($"The remote certificate is invalid: {defect ?? errors.ToString()}");
        };
    }

    /// <summary>Returns why a certificate is not trusted, as a clause, or null if it is.</summary>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="policy">A policy from <see cref="PolicyOf"/>, with any locally known intermediates in its extra store.</param>
    /// <param name="sent">The untrusted certificates that the peer sent.</param>
    internal static string? Validate(X509Certificate2 certificate, X509ChainPolicy policy, X509Certificate2Collection sent)
    {
        if (IntermediateAnchorsOf(policy).Count > 0)
        {
            var defect = ValidateToIntermediate(certificate, policy, sent);
            if (defect is null || !policy.CustomTrustStore.Any(IsSelfIssued)) return defect;
        }

        using var chain = new X509Chain { ChainPolicy = policy.Clone() };
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        return chain.Build(certificate) ? null : Describe(chain.ChainStatus);
    }

    private static string? ValidateToIntermediate(X509Certificate2 certificate, X509ChainPolicy policy, X509Certificate2Collection sent)
    {
        var anchors = IntermediateAnchorsOf(policy);
        using var chain = new X509Chain { ChainPolicy = policy.Clone() };
        // The missing root is not needed, and trying to download it would stall every handshake.
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.ExtraStore.AddRange(anchors.ToArray());
        // Nothing verifies the signature of an anchor, so a copy from the peer could have been stripped of its constraints.
        chain.ChainPolicy.ExtraStore.AddRange(sent.Where(other => !anchors.Exists(anchor => IsSameAuthority(anchor, other))).ToArray());
        if (chain.Build(certificate)) return null;

        var now = policy.VerificationTimeIgnored ? DateTime.UtcNow : policy.VerificationTime.ToUniversalTime();
        var errors = new List<X509ChainStatus>();
        foreach (var element in chain.ChainElements)
        {
            errors.AddRange(element.ChainElementStatus);
            // The platform may have chosen another issue of the same CA from a local store.
            var issues = anchors.FindAll(anchor => IsSameAuthority(anchor, element.Certificate));
            if (issues.Count == 0 || element == chain.ChainElements[0]) continue;
            // OpenSSL does not check the dates of the last certificate in a partial chain.
            if (!issues.Exists(anchor => anchor.NotBefore.ToUniversalTime() <= now && now <= anchor.NotAfter.ToUniversalTime()))
                return $"the CA certificate {issues[0].Subject} has expired or is not yet valid";
            errors.RemoveAll(error => error.Status is X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot);
            return errors.Count == 0 ? null : Describe(errors);
        }

        return Describe(chain.ChainStatus);
    }

    /// <summary>None if the policy checks revocation, which the platform does only for a chain that ends at a root.</summary>
    private static List<X509Certificate2> IntermediateAnchorsOf(X509ChainPolicy policy) =>
        policy is { TrustMode: X509ChainTrustMode.CustomRootTrust, RevocationMode: X509RevocationMode.NoCheck }
            ? [.. policy.CustomTrustStore.Where(authority => !IsSelfIssued(authority) && IsAuthority(authority))]
            : [];

    private static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(constraints => constraints.CertificateAuthority);

    private static bool IsSelfIssued(X509Certificate2 certificate) =>
        certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);

    internal static bool IsSameAuthority(X509Certificate2 left, X509Certificate2 right) =>
        left.SubjectName.RawData.AsSpan().SequenceEqual(right.SubjectName.RawData)
        && left.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(right.PublicKey.ExportSubjectPublicKeyInfo());

    private static string Describe(IEnumerable<X509ChainStatus> errors) =>
        string.Join("; ", errors.Select(error => $"{error.StatusInformation.Trim()} ({error.Status})").Distinct());
}
