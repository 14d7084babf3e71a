using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Detects a file's encoding from its byte order mark or its first bytes.</summary>
internal static class TextEncoding
{
    /// <summary>Returns the encoding, which defaults to UTF-8, and the length of the byte order mark.</summary>
    public static (Encoding Encoding, int MarkBytes) Of(ReadOnlySpan<byte> head) => head switch
    {
        [0xef, 0xbb, 0xbf, ..] => (Encoding.UTF8, 3),
        [0xff, 0xfe, 0, 0, ..] => (Encoding.UTF32, 4),
        [0, 0, 0xfe, 0xff, ..] => (new UTF32Encoding(bigEndian: true, byteOrderMark: true), 4),
        [0xff, 0xfe, ..] => (Encoding.Unicode, 2),
        [0xfe, 0xff, ..] => (Encoding.BigEndianUnicode, 2),
        _ when IsUtf16(head, isBigEndian: false) => (Encoding.Unicode, 0),
        _ when IsUtf16(head, isBigEndian: true) => (Encoding.BigEndianUnicode, 0),
        _ => (Encoding.UTF8, 0),
    };

    /// <summary>Looks up an encoding by name.</summary>
    /// <exception cref="CliException">The name is unknown.</exception>
    public static Encoding Named(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        try
        {
            return Encoding.GetEncoding(name);
        }
        catch (ArgumentException)
        {
            throw CliException.Usage($"Unknown encoding '{name}'.", "Examples: utf-16, windows-1252, iso-8859-15, shift_jis, gb18030.");
        }
    }

    /// <summary>
    /// Detects UTF-16 without a byte order mark: the bytes are ordinary text as UTF-16, but as UTF-8 they are invalid or contain many NUL
    /// characters.
    /// </summary>
    private static bool IsUtf16(ReadOnlySpan<byte> head, bool isBigEndian)
    {
        // The head may end in the middle of a character.
        var lines = head[..(head.LastIndexOf((byte)'\n') + 1)];
        if (head.Count((byte)0) < (Utf8.IsValid(lines) ? head.Length / 4 : 1))
            return false;
        var hasSeparator = false;
        var needsLowSurrogate = false;
        for (; head.Length >= 2; head = head[2..])
        {
            var unit = isBigEndian ? BinaryPrimitives.ReadUInt16BigEndian(head) : BinaryPrimitives.ReadUInt16LittleEndian(head);
            if (unit is < 0x20 and not ('\t' or '\r' or '\n') or 0xfffe or 0xffff)
                return false;
            if (char.IsLowSurrogate((char)unit) != needsLowSurrogate)
                return false;
            needsLowSurrogate = char.IsHighSurrogate((char)unit);
            hasSeparator |= unit is '\t' or ',' or ';' or '{' or '=';
        }

        return hasSeparator;
    }
}
