using System.Text;

namespace AkkaKv.Node;

/// <summary>Reads a configuration file, handling the common encodings and line endings.</summary>
internal static class SettingsFile
{
    /// <summary>The maximum file size. A real configuration file is a few kilobytes.</summary>
    private const int MaximumBytes = 4 * 1024 * 1024;

    /// <summary>
    /// Invalid UTF-8 bytes are mapped to lone surrogates starting at this character, which never occur in valid text. Comments may
    /// therefore contain them, while the parser can reject them in a setting and report the line.
    /// </summary>
    private const char InvalidByteBase = '\uDC00';

    /// <summary>Reads a file in UTF-8, or in UTF-16 or UTF-32 with a byte order mark, and normalizes line endings to LF.</summary>
    /// <exception cref="SettingsException">The file cannot be read or is not a text file.</exception>
    public static string Read(string path)
    {
        // The file may be a pipe, whose length is unknown.
        var bytes = new MemoryStream();
        try
        {
            using var file = File.OpenRead(path);
            var part = new byte[16 * 1024];
            while (bytes.Length <= MaximumBytes && file.Read(part) is > 0 and var length) bytes.Write(part, 0, length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SettingsException($"The configuration file {path} cannot be read: {e.Message}", e);
        }

        if (bytes.Length > MaximumBytes)
            throw new SettingsException($"{path} is not a configuration file: it is larger than {MaximumBytes} bytes.");
        var text = Decode(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
        var nul = text.IndexOf('\0', StringComparison.Ordinal);
        if (nul < 0) return text;
        var line = text.AsSpan(0, nul).Count('\n') + 1;
        throw new SettingsException($"Line {line} of {path} contains a NUL byte, so the file is binary or UTF-16. Save it as UTF-8.");
    }

    /// <summary>Decodes the bytes of a file.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        // Test UTF-32 first: its byte order mark starts with the UTF-16 one.
        Encoding[] marked =
            [Encoding.UTF32, new UTF32Encoding(bigEndian: true, byteOrderMark: true), Encoding.Unicode, Encoding.BigEndianUnicode];
        foreach (var encoding in marked)
        {
            if (bytes.StartsWith(encoding.Preamble)) return WithLineFeeds(encoding.GetString(bytes[encoding.Preamble.Length..]));
        }

        if (bytes.StartsWith(Encoding.UTF8.Preamble)) bytes = bytes[Encoding.UTF8.Preamble.Length..];
        var text = new StringBuilder(bytes.Length);
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out var length) == System.Buffers.OperationStatus.Done)
            {
                text.Append(rune);
            }
            else
            {
                length = 1;
                text.Append((char)(InvalidByteBase + bytes[0]));
            }

            bytes = bytes[length..];
        }

        return WithLineFeeds(text.ToString());
    }

    /// <summary>Converts CRLF and CR line endings to LF.</summary>
    public static string WithLineFeeds(string text) => text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');

    /// <summary>True if the text came from bytes that were not valid UTF-8.</summary>
    public static bool HasInvalidBytes(string text)
    {
        for (var at = 0; at < text.Length; at++)
        {
            if (IsInvalidByte(text, at)) return true;
        }

        return false;
    }

    /// <summary>Reinterprets the invalid UTF-8 bytes as Latin-1.</summary>
    public static string FromLatin1(string text) =>
        string.Concat(text.Select((letter, at) => IsInvalidByte(text, at) ? (char)(letter - InvalidByteBase) : letter));

    private static bool IsInvalidByte(string text, int at) =>
        text[at] is > InvalidByteBase and <= (char)(InvalidByteBase + byte.MaxValue) && (at == 0 || !char.IsHighSurrogate(text[at - 1]));
}
