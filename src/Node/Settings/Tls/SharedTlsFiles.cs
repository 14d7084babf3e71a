using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>
/// The files that <c>akkakv cert</c> creates for a node: its certificate with the key, and the two CA certificates in the same directory.
/// They serve every listener that has no TLS settings of its own.
/// </summary>
internal sealed class SharedTlsFiles(string certificate)
{
    public const string Key = $"{Section}.certificate-file";

    private const string Section = "akkakv.security";

    public TlsFiles ForPeers => new(Section, certificate, "", "", Beside("ca.crt")) { AuthoritiesKey = Key };

    public TlsFiles ForServers => new(Section, certificate, "", "", "");

    public TlsFiles ForClients => TlsFiles.OfAuthorities(Key, Beside("client-ca.crt"));

    /// <summary>Returns null if the setting is empty.</summary>
    public static SharedTlsFiles? Read(SettingsReader read) => read.Text(Key) is { Length: > 0 } file ? new(file) : null;

    /// <summary>Reports a client's certificate by its setting. The HTTP server would reject it with only a thumbprint.</summary>
    public static void RequireNodeCertificate(SettingsReader read, X509Certificate2 loaded)
    {
        if (!CertificateRules.AllowsServers(loaded))
            read.Fail(Key, "is not a node's certificate; create one with 'akkakv cert create-node'");
    }

    private string Beside(string name) => Path.Combine(Path.GetDirectoryName(certificate) ?? "", name);
}
