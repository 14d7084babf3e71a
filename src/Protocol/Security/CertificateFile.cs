using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace AkkaKv.Protocol;

/// <summary>A file of certificates or a private key. The format (PEM, DER or PKCS#12) is detected from the contents.</summary>
/// <remarks>
/// The platform's PEM reader silently skips a block that is damaged, or that follows a byte order mark or another block on the same line,
/// as happens when files are concatenated. This one reads the latter and reports the former.
/// </remarks>
internal sealed partial class CertificateFile
{
    private const int LimitBytes = 16 << 20;
    private const string Begin = "-----BEGIN ";

    private readonly string _path;
    private readonly byte[] _bytes;
    private readonly string _text;

    /// <exception cref="IOException">The file cannot be read.</exception>
    public CertificateFile(string path)
    {
        using var file = File.OpenRead(path);
        using var contents = new MemoryStream();
        var buffer = new byte[16 << 10];
        while (file.Read(buffer) is > 0 and var count)
        {
            if (contents.Length + count > LimitBytes) throw new IOException($"{path} is larger than {LimitBytes >> 20} MiB.");
            contents.Write(buffer, 0, count);
        }

        (_path, _bytes) = (path, contents.ToArray());
        // PEM is ASCII, so dropping the zero bytes also decodes UTF-16, even in a part of the file.
        _text = Encoding.Latin1.GetString(_bytes).Replace("\0", "", StringComparison.Ordinal);
    }

    private bool IsPem => _text.Contains(Begin, StringComparison.Ordinal);

    private bool IsBinary => !IsPem && _bytes is [0x30, >= 0x80, ..];

    /// <summary>PKCS#12 starts with a version number, where a certificate has a sequence and PKCS#7 has an object identifier.</summary>
    private bool IsPkcs12 => IsBinary && _bytes.ElementAtOrDefault(2 + (_bytes[1] & 0x7F)) == (byte)UniversalTagNumber.Integer;

    /// <summary>Reads all certificates of a PEM or DER file.</summary>
    /// <param name="defect">The first part that was skipped because it is unreadable, as a clause; null if there is none.</param>
    public X509Certificate2Collection ReadCertificates(out string? defect)
    {
        if (IsBinary) return ReadDer(out defect);
        defect = null;
        var certificates = new X509Certificate2Collection();
        foreach (var block in Blocks().Where(block => block.Label is "CERTIFICATE" or "TRUSTED CERTIFICATE" or "PKCS7"))
        {
            try
            {
                if (block.Label != "CERTIFICATE")
                    defect ??= $"the {block.Label} block on line {LineOf(block)} is not supported; convert it to CERTIFICATE blocks";
                else if (!block.IsComplete) defect ??= $"the certificate on line {LineOf(block)} is incomplete";
                else certificates.Add(X509CertificateLoader.LoadCertificate(Convert.FromBase64String(block.Body)));
            }
            catch (Exception e) when (e is FormatException or CryptographicException)
            {
                defect ??= $"the certificate on line {LineOf(block)} is damaged";
            }
        }

        return certificates;
    }

    /// <summary>Reads the file's own certificate with its private key, and all certificates in the file.</summary>
    /// <param name="keyFile">The PEM file with the private key; empty if this file contains it.</param>
    /// <param name="password">The password of the private key; empty for none.</param>
    /// <exception cref="CryptographicException">A file is unusable. For the key, this is a <see cref="KeyFileException"/>.</exception>
    public (X509Certificate2 Own, X509Certificate2Collection All) ReadWithKey(string keyFile, string password)
    {
        if (IsPkcs12)
            return (X509CertificateLoader.LoadPkcs12(_bytes, password), X509CertificateLoader.LoadPkcs12Collection(_bytes, password));
        var all = ReadCertificates(out var defect);
        if (all.Count == 0) throw new CryptographicException(defect ?? "it contains no certificate in PEM, DER or PKCS#12 format");
        using var own = (keyFile.Length > 0 ? OpenKey(keyFile) : this).AttachKeyTo(all[0], _path, password);
        // Some platforms do not accept a private key for TLS that exists only in memory.
        return (X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), password: null), all);
    }

    private static CertificateFile OpenKey(string path)
    {
        try
        {
            return new CertificateFile(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new KeyFileException($"the key in {path} cannot be read: {e.Message.TrimEnd('.')}", e);
        }
    }

    private X509Certificate2 AttachKeyTo(X509Certificate2 certificate, string certificatePath, string password)
    {
        var keys = Blocks().Where(block => block.IsComplete && block.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal)).ToList();
        if (keys.Count == 0)
        {
            throw new KeyFileException(IsBinary && _path != certificatePath
                ? $"the key in {_path} is not in PEM format; convert it with 'openssl pkey -inform DER -in OLD -out NEW'"
                : $"{_path} contains no complete private key in PEM format");
        }

        // A password selects an encrypted key, but is harmless for a plain one.
        var key = keys.Find(block => block.IsEncryptedKey == (password.Length > 0)) ?? keys[0];
        if (key.Body.Contains("Proc-Type:", StringComparison.Ordinal))
        {
            throw new KeyFileException($"the key in {_path} uses OpenSSL's legacy encryption, which is not supported; "
                + "convert it with 'openssl pkcs8 -topk8 -in OLD -out NEW'");
        }

        if (key.IsEncryptedKey && password.Length == 0)
            throw new KeyFileException($"the key in {_path} is encrypted, but no password is set");
        var pem = string.Concat(keys.Select(block => $"{Begin}{block.Label}-----{block.Body}-----END {block.Label}-----\n"));
        try
        {
            return key.IsEncryptedKey
                ? X509Certificate2.CreateFromEncryptedPem(certificate.ExportCertificatePem(), pem, password)
                : X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), pem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            var cause = key.IsEncryptedKey ? "has a different password" : "is damaged";
            throw new KeyFileException(
                $"the key in {_path} {cause}, or does not match the first certificate in {certificatePath} ({certificate.Subject})", e);
        }
    }

    private X509Certificate2Collection ReadDer(out string? defect)
    {
        defect = null;
        var certificates = new X509Certificate2Collection();
        try
        {
            for (var reader = new AsnReader(_bytes, AsnEncodingRules.BER); reader.HasData;)
                certificates.Add(X509CertificateLoader.LoadCertificate(reader.ReadEncodedValue().Span));
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException)
        {
            defect = certificates.Count > 0
                ? $"the data after DER certificate {certificates.Count} is not a certificate"
                : "it is binary, but not a DER certificate; convert PKCS#7 or PKCS#12 to PEM";
        }

        return certificates;
    }

    /// <summary>The PEM blocks, except those that are commented out.</summary>
    private IEnumerable<Block> Blocks() => PemBlock().Matches(_text)
        .Select(match => new Block(match.Groups["label"].Value, match.Groups["body"].Value, match.Groups["end"].Success, match.Index))
        .Where(block => !block.Body.Contains("\n#", StringComparison.Ordinal) || !IsOnCommentLine(block));

    private bool IsOnCommentLine(Block block) => _text.AsSpan(0, block.Offset).TrimEnd(" \t").EndsWith("#");

    private int LineOf(Block block) => _text.AsSpan(0, block.Offset).Count('\n') + 1;

    // A block follows white space, a byte order mark or the previous block. Its body ends at the next delimiter.
    [GeneratedRegex(
        @"(?<=^|[\s\xBF\xFE\xFF]|-----)-----BEGIN (?<label>[A-Z0-9 ]+)-----(?<body>(?>[^-]+|-(?!----))*)(?<end>-----END \k<label>-----)?")]
    private static partial Regex PemBlock();

    private sealed record Block(string Label, string Body, bool IsComplete, int Offset)
    {
        public bool IsEncryptedKey => Label == "ENCRYPTED PRIVATE KEY";
    }
}

/// <summary>The private key of a certificate cannot be used. The message is a clause that names the key's file.</summary>
internal sealed class KeyFileException(string message, Exception? cause = null) : CryptographicException(message, cause);
