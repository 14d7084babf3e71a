using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Hashes and verifies passwords. Both are deliberately slow, so never call them on an event loop.</summary>
internal static class Passwords
{
    public const int MinimumBytes = 8;
    public const int MaximumBytes = 256;

    /// <summary>The limit for a password in a login. Decomposition can triple its size.</summary>
    public const int MaximumLoginBytes = 3 * MaximumBytes;

    /// <summary>Each hash stores its own count, so a later release can raise this one.</summary>
    public const int Iterations = 600_000;

    /// <summary>Stands in for the hash of an unknown user, so that the login takes as long as one with a wrong password.</summary>
    public static PasswordHash Decoy { get; } = new(
        Iterations,
        [.. RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes)],
        [.. RandomNumberGenerator.GetBytes(PasswordHash.HashBytes)]);

    /// <summary>Why a new password is not acceptable, or null if it is.</summary>
    public static string? Validate(string password) =>
        Encoding.UTF8.GetByteCount(password) is < MinimumBytes or > MaximumBytes
            ? $"The password must be {MinimumBytes} to {MaximumBytes} bytes long."
        : password.Any(char.IsControl) ? "The password must not contain control characters, such as a line break."
        : null;

    public static PasswordHash Hash(string password, int iterations = Iterations)
    {
        var salt = RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes);
        return new PasswordHash(iterations, [.. salt], [.. Derive(password, salt, iterations)]);
    }

    /// <summary>Hashes a password with the salt and the iteration count of another hash.</summary>
    public static PasswordHash HashLike(string password, PasswordHash other) =>
        other with { Hash = [.. Derive(password, other.Salt.AsSpan(), other.Iterations)] };

    /// <summary>Returns the hash that a password matches, or null. All hashes must have the same salt and iteration count.</summary>
    /// <remarks>
    /// Also accepts a password whose accents are encoded differently, which depends on where it was typed. A hash is always of the
    /// password as it was given, so that every release can verify it. Each form therefore costs a hash, and their number depends only on
    /// the attempt.
    /// </remarks>
    public static PasswordHash? Match(string password, PasswordHash[] hashes)
    {
        foreach (var form in new[] { password, UnicodeForms.Composed(password), UnicodeForms.Decomposed(password) }.Distinct())
        {
            var derived = Derive(form, hashes[0].Salt.AsSpan(), hashes[0].Iterations);
            if (Array.Find(hashes, hash => CryptographicOperations.FixedTimeEquals(derived, hash.Hash.AsSpan())) is { } match) return match;
        }

        return null;
    }

    /// <summary>Decodes credentials from a client. Some, such as Python's requests, send Latin-1 instead of UTF-8.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes) => (Utf8.IsValid(bytes) ? Encoding.UTF8 : Encoding.Latin1).GetString(bytes);

    private static byte[] Derive(string password, ReadOnlySpan<byte> salt, int iterations)
    {
        Invariant.Assert(EventLoop.Current is null);
        return Rfc2898DeriveBytes.Pbkdf2(
            Encoding.UTF8.GetBytes(password), salt, iterations, HashAlgorithmName.SHA256, PasswordHash.HashBytes);
    }
}
