using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>When a certificate was issued, and for how long. <c>akkakv cert</c> writes this, and nodes compare it to revocations.</summary>
/// <remarks>
/// The validity period gives neither: it is backdated, and it ends early if the CA does. Both are therefore stored in the non-critical
/// extension privateKeyUsagePeriod (RFC 3280, section 4.2.1.4), since each certificate has a new key. A certificate without the extension
/// counts as issued when its validity begins. That is never too late, so it cannot escape a revocation.
/// </remarks>
internal sealed record CertificateIssuance(DateTimeOffset IssuedAt, TimeSpan Lifetime)
{
    /// <summary>Validity begins this long before the issuance, so that a machine with a slower clock accepts a new certificate.</summary>
    public static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    private const string PrivateKeyUsagePeriod = "2.5.29.16";

    /// <summary>
    /// Times are written as the middle of their millisecond. <see cref="AsnReader"/> can read a fraction one tick too low, which would
    /// turn the start of a millisecond into the previous one, and revoke a certificate that was issued at the time of a revocation.
    /// </summary>
    private static readonly TimeSpan HalfMillisecond = TimeSpan.FromMicroseconds(500);

    private static readonly Asn1Tag Start = new(TagClass.ContextSpecific, 0);
    private static readonly Asn1Tag End = new(TagClass.ContextSpecific, 1);

    public static CertificateIssuance Of(X509Certificate2 certificate)
    {
        DateTimeOffset validFrom = certificate.NotBefore.ToUniversalTime();
        // Another CA may use the extension for a period that begins much later. The validity period is rounded down to seconds.
        if (Read(certificate) is { } recorded && recorded.IssuedAt - validFrom < Backdating + TimeSpan.FromSeconds(1)) return recorded;
        return new CertificateIssuance(validFrom, certificate.NotAfter.ToUniversalTime() - validFrom - Backdating);
    }

    public X509Extension ToExtension()
    {
        var start = WholeMilliseconds(IssuedAt) + HalfMillisecond;
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            writer.WriteGeneralizedTime(start, tag: Start);
            writer.WriteGeneralizedTime(start + Lifetime, tag: End);
        }

        return new X509Extension(PrivateKeyUsagePeriod, writer.Encode(), critical: false);
    }

    private static DateTimeOffset WholeMilliseconds(DateTimeOffset time) =>
        DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds());

    /// <summary>Returns null if the extension is missing, incomplete or malformed.</summary>
    private static CertificateIssuance? Read(X509Certificate2 certificate)
    {
        if (certificate.Extensions[PrivateKeyUsagePeriod] is not { } extension) return null;
        try
        {
            var period = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
            var start = WholeMilliseconds(period.ReadGeneralizedTime(Start));
            return new CertificateIssuance(start, WholeMilliseconds(period.ReadGeneralizedTime(End)) - start);
        }
        catch (AsnContentException)
        {
            return null;
        }
    }
}
