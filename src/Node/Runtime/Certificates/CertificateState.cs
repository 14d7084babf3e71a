using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>The condition of the certificate that one group of listeners uses.</summary>
/// <param name="Listener">See <see cref="IListenerCertificate.Listener"/>.</param>
/// <param name="Subject">The subject of the certificate in the chain that expires first, which may be a CA.</param>
/// <param name="NotBefore">The start of that certificate's validity.</param>
/// <param name="NotAfter">The end of that certificate's validity.</param>
internal sealed record CertificateState(string Listener, string Subject, DateTimeOffset NotBefore, DateTimeOffset NotAfter)
{
    /// <summary>Why the current files are not in use, as a clause; null if they are.</summary>
    public string? ReloadError { get; init; }

    /// <inheritdoc cref="IListenerCertificate.RestartReason"/>
    public string? RestartReason { get; init; }

    /// <summary>Names a listener's files in a message.</summary>
    public static string Describe(string listener) => listener == ClientAuthorityFile.Name ? "the client CA" : $"akkakv.{listener}.tls";

    public static CertificateState Of(string listener, IEnumerable<X509Certificate2> chain)
    {
        var first = chain.MinBy(certificate => certificate.NotAfter.ToUniversalTime())!;
        return new CertificateState(listener, first.Subject, first.NotBefore.ToUniversalTime(), first.NotAfter.ToUniversalTime());
    }
}
