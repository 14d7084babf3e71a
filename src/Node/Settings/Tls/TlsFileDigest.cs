using System.Security.Cryptography;

namespace AkkaKv.Node;

/// <summary>
/// A digest of the contents of a listener's TLS files. Contents are compared instead of modification times or file events, because both
/// miss the way Kubernetes updates a secret volume: it replaces a symbolic link to the parent directory.
/// </summary>
/// <param name="Hash">The SHA-256 hash of the files, in hexadecimal; empty if one cannot be read.</param>
/// <param name="Defect">Why the files cannot be used, as a clause; null if they look complete.</param>
internal readonly record struct TlsFileDigest(string Hash, string? Defect)
{
    private const int FileLimitBytes = 4 << 20;

    /// <summary>Reads the files. Empty paths are skipped.</summary>
    public static TlsFileDigest Of(params string[] paths)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        string? defect = null;
        foreach (var path in paths.Where(path => path.Length > 0))
        {
            try
            {
                using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                if (!file.CanSeek) return new TlsFileDigest("", $"{path} is not a regular file");
                var length = file.Length;
                if (length > FileLimitBytes) return new TlsFileDigest("", $"{path} is larger than {FileLimitBytes >> 20} MiB");
                var contents = new byte[length];
                file.ReadExactly(contents);
                hash.AppendData(SHA256.HashData(contents));
                if (IsIncomplete(contents)) defect ??= $"{path} is empty or incomplete";
                CryptographicOperations.ZeroMemory(contents);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return new TlsFileDigest("", $"{path} cannot be read: {e.Message.TrimEnd('.')}");
            }
        }

        return new TlsFileDigest(Convert.ToHexString(hash.GetHashAndReset()), defect);
    }

    /// <summary>The PEM parser skips a truncated block, which would silently drop a CA. A complete block has four delimiters.</summary>
    private static bool IsIncomplete(ReadOnlySpan<byte> contents)
    {
        var blocks = contents.Count("-----BEGIN "u8);
        return contents.IsEmpty || (blocks > 0 && contents.Count("-----"u8) < 4 * blocks);
    }
}
