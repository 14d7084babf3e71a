using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Maps cache keys, which may have any length, to keys in the cluster.</summary>
internal static class CacheKey
{
    /// <summary>
    /// Encodes a key as UTF-8. A key over the limit keeps its beginning, so that prefix rules still apply, and ends with the SHA-256 hash
    /// of the whole key.
    /// </summary>
    public static byte[] Encode(string key)
    {
        var bytes = UnicodeText.ToUtf8(key, nameof(key));
        if (bytes.Length <= KeyLimits.MaximumBytes) return bytes;

        // 0xFF never occurs in UTF-8, so no ordinary cache key can equal a shortened one.
        byte[] suffix = [0xFF, .. Encoding.ASCII.GetBytes(Convert.ToHexString(SHA256.HashData(bytes)))];
        return [.. bytes.AsSpan(0, KeyLimits.MaximumBytes - suffix.Length), .. suffix];
    }
}
