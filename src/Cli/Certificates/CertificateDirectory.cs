using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The files of <c>akkakv cert</c>. An open directory is locked against other commands.</summary>
/// <remarks>
/// A certificate and its key share one file, so one atomic rename replaces both, and neither a crash nor a node's reload can find a
/// mismatched pair. A CA's key is written before its certificate and is never replaced. Every command can therefore be repeated.
/// </remarks>
internal sealed class CertificateDirectory : IDisposable
{
    private readonly string _path;
    private readonly IFileSync _sync;
    private readonly FileStream _lock;

    /// <summary>Opens and locks an existing directory.</summary>
    /// <exception cref="CliException">The directory does not exist, or another command is using it.</exception>
    public CertificateDirectory(string path, IFileSync sync)
    {
        (_path, _sync) = (path, sync);
        if (!Directory.Exists(path))
            throw CliException.Usage($"The directory '{path}' does not exist.", "Run `akkakv cert create-ca` first, or set --dir.");
        try
        {
            _lock = new FileStream(PathOf(".lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException error)
        {
            throw new CliException(
                ExitCode.Failed, $"Cannot lock {path}: {error.Message}", "If another `akkakv cert` command is running, wait for it.");
        }
    }

    /// <summary>Opens a directory, which is created for its owner alone if it is missing.</summary>
    public static CertificateDirectory Create(string path, IFileSync sync)
    {
        var missing = new List<DirectoryInfo>();
        for (var each = new DirectoryInfo(path); each is { Exists: false }; each = each.Parent) missing.Add(each);
        PrivateFile.CreateFolder(path);
        foreach (var created in missing) AtomicFile.SyncDirectory(created.Parent!.FullName, sync);
        return new CertificateDirectory(path, sync);
    }

    public string PathOf(string file) => Path.Combine(_path, file);

    public bool Contains(string file) => Path.Exists(PathOf(file));

    /// <summary>The files with a role's certificates, in order.</summary>
    public IEnumerable<string> FilesOf(CertificateRole role) =>
        new DirectoryInfo(_path).GetFiles(role.FileOf("*")).Select(file => file.Name).Order(StringComparer.Ordinal);

    /// <summary>Reads the certificates of a file, of which there is at least one.</summary>
    /// <exception cref="CliException">The file is damaged.</exception>
    public X509Certificate2Collection ReadCertificates(string file) => Read(file, path =>
        PeerTls.ReadAuthorities(path, out var skipped) is { Count: > 0 } certificates && skipped is null
            ? certificates
            : throw new CryptographicException(skipped ?? "it contains no certificate"));

    /// <exception cref="CliException">The file is damaged, or does not contain an unencrypted ECDSA private key.</exception>
    public ECDsa ReadKey(string file) => Read(file, path =>
    {
        var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(path));
        // A public key would be imported too.
        _ = key.SignData([], HashAlgorithmName.SHA256);
        return key;
    });

    public Task WriteCertificatesAsync(string file, X509Certificate2Collection certificates) =>
        WriteAsync(file, certificates.ExportCertificatePems(), isPublic: true);

    public Task WriteKeyAsync(string file, ECDsa key) => WriteAsync(file, key.ExportPkcs8PrivateKeyPem(), isPublic: false);

    public Task WriteCertificateWithKeyAsync(string file, X509Certificate2 certificate, ECDsa key) =>
        WriteAsync(file, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}", isPublic: false);

    /// <summary>Makes an existing file durable, because the command that wrote it may have been interrupted before it did.</summary>
    public void Sync() => AtomicFile.SyncDirectory(Path.GetFullPath(_path), _sync);

    public void Dispose() => _lock.Dispose();

    private T Read<T>(string file, Func<string, T> read)
    {
        try
        {
            return read(PathOf(file));
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw new CliException(
                ExitCode.Failed, $"{PathOf(file)} cannot be read: {error.Message.TrimEnd('.')}.",
                "Restore it from a copy, or move it out of the directory.");
        }
    }

    private async Task WriteAsync(string file, string pem, bool isPublic)
    {
        // A command that was killed may have left a temporary file with a private key.
        foreach (var abandoned in Directory.GetFiles(_path, $"{file}.*.new")) File.Delete(abandoned);
        await using var target = new AtomicFile(PathOf(file), _sync, isPublic);
        await target.Stream.WriteAsync(Encoding.ASCII.GetBytes(pem + "\n"));
        await target.CompleteAsync();
    }
}
