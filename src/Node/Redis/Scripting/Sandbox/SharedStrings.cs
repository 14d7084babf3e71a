using System.Text;

namespace AkkaKv.Node;

/// <summary>The short names and values in the hashes that one run has read. Many hashes repeat them, so each is kept once.</summary>
internal sealed class SharedStrings
{
    private const int CountLimit = 1_024;
    private const int LengthLimit = 48;

    /// <summary>A script that reads fewer strings gains nothing.</summary>
    private const int UnsharedCount = 256;

    private readonly Dictionary<string, byte[]> _bytesByText = new(StringComparer.Ordinal);
    private int _requests;

    /// <summary>Returns the shared Lua string with these bytes; null if there is none, and no room for it.</summary>
    public string? Share(ReadOnlySpan<byte> bytes)
    {
        _requests++;
        if (_requests <= UnsharedCount || bytes.Length > LengthLimit) return null;
        Span<char> characters = stackalloc char[bytes.Length];
        Encoding.Latin1.GetChars(bytes, characters);
        if (_bytesByText.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(characters, out var shared, out _)) return shared;
        if (_bytesByText.Count == CountLimit) return null;
        var text = new string(characters);
        _bytesByText.Add(text, bytes.ToArray());
        return text;
    }

    /// <summary>The bytes of a string that <see cref="Share"/> has returned; null for any other instance.</summary>
    public byte[]? BytesOf(string text)
    {
        if (_bytesByText.Count == 0 || text.Length > LengthLimit) return null;
        _bytesByText.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text, out var shared, out var bytes);
        return ReferenceEquals(shared, text) ? bytes : null;
    }
}
