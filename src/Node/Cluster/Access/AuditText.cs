using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>Formats text from clients so that it cannot forge a log line or control a terminal.</summary>
internal static class AuditText
{
    private const int LimitBytes = 256;

    public static string Quote(string text) => Quote(Encoding.UTF8.GetBytes(text));

    /// <summary>Quotes the bytes. Everything but printable ASCII becomes <c>\xNN</c>, and long text is truncated.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder("\"");
        foreach (var each in bytes[..Math.Min(bytes.Length, LimitBytes)])
        {
            if (each is >= (byte)' ' and <= (byte)'~' and not ((byte)'"' or (byte)'\\')) text.Append((char)each);
            else text.Append(CultureInfo.InvariantCulture, $"\\x{each:x2}");
        }

        return text.Append(bytes.Length > LimitBytes ? "\"..." : "\"").ToString();
    }
}
