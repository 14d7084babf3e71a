namespace AkkaKv.Node;

/// <summary>The files that a listener's TLS settings name. Not a record, so that the password is never printed.</summary>
/// <param name="section">The section of the settings.</param>
/// <param name="certificate">The certificate file; empty if there is only a CA file.</param>
/// <param name="key">The key file; empty if the certificate file contains the key.</param>
/// <param name="password">The key's password; empty for none.</param>
/// <param name="authorities">The CA file; empty for none.</param>
internal sealed class TlsFiles(string section, string certificate, string key, string password, string authorities)
{
    public string Section => section;

    /// <summary>The setting that determines <see cref="Authorities"/>.</summary>
    public string AuthoritiesKey { get; init; } = $"{section}.authorities-file";

    public string Certificate => certificate;

    public string Key => key;

    public string Password => password;

    public string Authorities => authorities;

    /// <summary>The files as they were just before the settings loaded them.</summary>
    public TlsFileDigest Initial { get; } = TlsFileDigest.Of(certificate, key, authorities);

    public TlsFileDigest ReadDigest() => TlsFileDigest.Of(certificate, key, authorities);

    /// <summary>Reads the file names from a <c>tls</c> section.</summary>
    public static TlsFiles Read(SettingsReader read, string section) => new(
        section, read.Required($"{section}.certificate-file"), read.Text($"{section}.key-file"), read.Text($"{section}.password"),
        read.Text($"{section}.authorities-file"));

    /// <summary>A CA file without a certificate of the node's own.</summary>
    public static TlsFiles OfAuthorities(string key, string file) => new("", "", "", "", file) { AuthoritiesKey = key };
}
