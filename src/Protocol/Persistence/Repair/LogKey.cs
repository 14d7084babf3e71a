using System.Buffers.Text;

namespace AkkaKv.Protocol;

/// <summary>The last part of a key of the persistence plugins.</summary>
/// <param name="PrefixLength">The length of the log's key prefix, including its last slash.</param>
/// <param name="Number">The number of the row or snapshot; null for a head row or an index of snapshots.</param>
internal readonly record struct LogKey(int PrefixLength, long? Number)
{
    /// <summary>True if a key has the name of a head row.</summary>
    public static bool IsHead(ReadOnlySpan<byte> key) => key.EndsWith("/head"u8);

    /// <summary>Returns null if the plugins cannot have written the key.</summary>
    public static LogKey? Parse(ReadOnlySpan<byte> key)
    {
        var prefixLength = key.LastIndexOf((byte)'/') + 1;
        var name = key[prefixLength..];
        if (prefixLength == 0 || name.IsEmpty) return null;
        if (IsHead(key) || name.SequenceEqual("index"u8)) return new LogKey(prefixLength, null);
        if (name.ContainsAnyExceptInRange((byte)'0', (byte)'9') || (name.Length > 1 && name[0] == '0')) return null;
        return Utf8Parser.TryParse(name, out long number, out _) ? new LogKey(prefixLength, number) : null;
    }
}
