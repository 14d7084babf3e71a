namespace AkkaKv.Node.Tests;

/// <summary>
/// TLS files in the layout of a Kubernetes secret volume: each file is a link into <c>..data</c>, which is a link to the current version.
/// </summary>
internal sealed class SecretVolume : IDisposable
{
    private readonly TempDirectory _directory = new();
    private int _version;

    public SecretVolume((string Certificate, string Key) issued, params TestAuthority[] trusted)
    {
        Update(issued, trusted);
        foreach (var name in new[] { "tls.crt", "tls.key", "ca.crt" }) File.CreateSymbolicLink(_directory[name], $"..data/{name}");
    }

    public string Certificate => _directory["tls.crt"];

    public string Key => _directory["tls.key"];

    public string Authorities => _directory["ca.crt"];

    public string Hocon => $$"""
        akkakv.remote.tls { enabled = on, certificate-file = "{{Certificate}}", key-file = "{{Key}}", authorities-file = "{{Authorities}}" }
        akkakv.http.tls { enabled = on, certificate-file = "{{Certificate}}", key-file = "{{Key}}" }
        akkakv.security.reload-interval = 50ms

        """;

    /// <summary>Writes a new version and points <c>..data</c> at it. The links of the files do not change.</summary>
    public void Update((string Certificate, string Key) issued, params TestAuthority[] trusted)
    {
        var version = Directory.CreateDirectory(_directory[$"..{++_version}"]);
        File.Copy(issued.Certificate, Path.Combine(version.FullName, "tls.crt"));
        File.Copy(issued.Key, Path.Combine(version.FullName, "tls.key"));
        File.WriteAllLines(Path.Combine(version.FullName, "ca.crt"), trusted.Select(authority => File.ReadAllText(authority.File)));
        File.Delete(_directory["..data"]);
        Directory.CreateSymbolicLink(_directory["..data"], version.Name);
    }

    public void Dispose() => _directory.Dispose();
}
