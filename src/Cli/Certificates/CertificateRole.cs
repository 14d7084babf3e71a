namespace AkkaKv.Cli;

/// <summary>Nodes or clients. Each has its own CA, so that a client's certificate cannot act as a node.</summary>
/// <param name="Name">Begins the file names of the role's certificates.</param>
/// <param name="AuthorityName">The name of the CA's files, without the extension.</param>
internal sealed record CertificateRole(string Name, string AuthorityName)
{
    public static CertificateRole Node { get; } = new("node", "ca");

    public static CertificateRole Client { get; } = new("client", "client-ca");

    public static IReadOnlyList<CertificateRole> All { get; } = [Node, Client];

    public string AuthorityFile => $"{AuthorityName}.crt";

    public string AuthorityKeyFile => $"{AuthorityName}.key";

    /// <summary>The file with a certificate and its key. Windows does not allow the colons of an IPv6 address in a file name.</summary>
    public string FileOf(string name) => $"{Name}.{name.Replace(':', '_')}.pem";
}
