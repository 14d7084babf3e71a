using System.Buffers;
using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>Encrypts and authenticates the files of a target with AES-256-GCM. Thread-safe.</summary>
/// <remarks>Each file has its own key, derived from a random salt and the file's purpose, so the nonce can be constant.</remarks>
internal sealed class BackupKey
{
    private const int KeyBytes = 32;
    private const int IdBytes = 16;
    private const int SaltBytes = 32;
    private const int TagBytes = 16;
    private const int HeaderBytes = IdBytes + SaltBytes;

    private static readonly byte[] Nonce = new byte[12];

    private readonly byte[] _secret;

    /// <summary>Distinguishes a wrong key from a damaged file.</summary>
    private readonly byte[] _id;

    private BackupKey(byte[] secret) => (_secret, _id) = (secret, Derive(secret, IdBytes, salt: [], "key id"));

    /// <summary>Parses 32 bytes in hexadecimal or base64, with any surrounding white space; null for other text.</summary>
    public static BackupKey? Parse(ReadOnlySpan<char> text)
    {
        text = text.Trim();
        var secret = new byte[KeyBytes];
        var isValid = text.Length == 2 * KeyBytes
            ? Convert.FromHexString(text, secret, out _, out _) == OperationStatus.Done
            : Convert.TryFromBase64Chars(text, secret, out var length) && length == KeyBytes;
        return isValid ? new BackupKey(secret) : null;
    }

    /// <summary>True if the file names this key. Only <see cref="Decrypt"/> authenticates it.</summary>
    public bool IsKeyOf(ReadOnlySpan<byte> file) => file.StartsWith(_id);

    /// <param name="content">The plaintext.</param>
    /// <param name="purpose">Where the file belongs. It cannot be decrypted for another purpose.</param>
    public byte[] Encrypt(ReadOnlySpan<byte> content, string purpose)
    {
        var file = GC.AllocateUninitializedArray<byte>(HeaderBytes + content.Length + TagBytes);
        _id.CopyTo(file, 0);
        RandomNumberGenerator.Fill(file.AsSpan(IdBytes, SaltBytes));
        using var cipher = CipherOf(file, purpose);
        cipher.Encrypt(Nonce, content, file.AsSpan(HeaderBytes..^TagBytes), file.AsSpan(^TagBytes), file.AsSpan(..HeaderBytes));
        return file;
    }

    /// <exception cref="InvalidDataException">The file was changed, or was not encrypted with this key and purpose.</exception>
    public byte[] Decrypt(ReadOnlySpan<byte> file, string purpose)
    {
        if (file.Length < HeaderBytes + TagBytes) throw new InvalidDataException("it is truncated");
        var content = GC.AllocateUninitializedArray<byte>(file.Length - HeaderBytes - TagBytes);
        try
        {
            using var cipher = CipherOf(file, purpose);
            cipher.Decrypt(Nonce, file[HeaderBytes..^TagBytes], file[^TagBytes..], content, file[..HeaderBytes]);
            return content;
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw new InvalidDataException("it was changed or moved after it was encrypted", e);
        }
    }

    private AesGcm CipherOf(ReadOnlySpan<byte> file, string purpose) =>
        new(Derive(_secret, KeyBytes, file[IdBytes..HeaderBytes].ToArray(), purpose), TagBytes);

    private static byte[] Derive(byte[] secret, int length, byte[] salt, string purpose) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, length, salt, Encoding.UTF8.GetBytes($"akkakv backup 1 {purpose}"));
}
