using System.Buffers;
using System.Buffers.Text;

namespace AkkaKv.Node;

/// <summary>Encodes replies in RESP2 or RESP3.</summary>
internal static class RespWriter
{
    /// <summary>A type byte, a 64-bit integer with its sign, and a line break.</summary>
    private const int LongestHeader = 23;

    public static ReadOnlySpan<byte> LineBreak => "\r\n"u8;

    /// <param name="output">Receives the encoded reply.</param>
    /// <param name="value">The reply.</param>
    /// <param name="protocol">The RESP version: 2 or 3.</param>
    public static void Write(IBufferWriter<byte> output, in RespValue value, int protocol)
    {
        WriteStart(output, value, protocol);
        var items = value.Items;
        for (var index = 0; index < items.Length; index++)
        {
            WriteItemPrefix(output, value.Kind, index, protocol);
            Write(output, items[index], protocol);
        }
    }

    /// <summary>Writes all of a value except its items.</summary>
    public static void WriteStart(IBufferWriter<byte> output, in RespValue value, int protocol)
    {
        var isResp3 = protocol == 3;
        var bytes = value.Bytes.Span;
        var items = value.Items;
        switch (value.Kind)
        {
            case RespKind.Null or RespKind.NullArray:
                output.Write(isResp3 ? "_\r\n"u8 : value.Kind == RespKind.Null ? "$-1\r\n"u8 : "*-1\r\n"u8);
                return;
            case RespKind.Encoded:
                output.Write(bytes);
                return;
            case RespKind.Status or RespKind.Error:
                WriteLine(output, value.IsError ? "-"u8 : "+"u8, bytes);
                return;
            case RespKind.Boolean when isResp3:
                output.Write(value.Number == 0 ? "#f\r\n"u8 : "#t\r\n"u8);
                return;
            case RespKind.Integer or RespKind.Boolean:
                WriteHeader(output, ':', value.Number);
                return;
            case RespKind.Double when isResp3:
                WriteLine(output, ","u8, bytes);
                return;
            case RespKind.Verbatim when isResp3:
                WriteString(output, '=', "txt:"u8, bytes);
                return;
            case RespKind.Bulk or RespKind.Verbatim or RespKind.Double:
                WriteString(output, '$', default, bytes);
                return;
            case RespKind.Map or RespKind.NestedMap when isResp3:
                WriteHeader(output, '%', items.Length / 2);
                break;
            case RespKind.Pairs or RespKind.NestedMap when IsPaired(value.Kind, protocol):
                WriteHeader(output, '*', items.Length / 2);
                break;
            case RespKind.Set or RespKind.Push when isResp3:
                WriteHeader(output, value.Kind == RespKind.Set ? '~' : '>', items.Length);
                break;
            case not RespKind.Sequence:
                WriteHeader(output, '*', items.Length);
                break;
        }
    }

    /// <summary>Writes the header of a pair, if one begins at this item.</summary>
    public static void WriteItemPrefix(IBufferWriter<byte> output, RespKind parent, int index, int protocol)
    {
        if (IsPaired(parent, protocol) && index % 2 == 0) WriteHeader(output, '*', 2);
    }

    public static void WriteArrayHeader(IBufferWriter<byte> output, int count) => WriteHeader(output, '*', count);

    public static void WriteBulkHeader(IBufferWriter<byte> output, int length) => WriteHeader(output, '$', length);

    private static bool IsPaired(RespKind kind, int protocol) => kind == (protocol == 3 ? RespKind.Pairs : RespKind.NestedMap);

    private static void WriteHeader(IBufferWriter<byte> output, char type, long number)
    {
        var header = output.GetSpan(LongestHeader);
        header[0] = (byte)type;
        Utf8Formatter.TryFormat(number, header[1..], out var digits);
        LineBreak.CopyTo(header[(1 + digits)..]);
        output.Advance(1 + digits + LineBreak.Length);
    }

    private static void WriteString(IBufferWriter<byte> output, char type, ReadOnlySpan<byte> format, ReadOnlySpan<byte> bytes)
    {
        WriteHeader(output, type, format.Length + bytes.Length);
        if (!format.IsEmpty) output.Write(format);
        output.Write(bytes);
        output.Write(LineBreak);
    }

    /// <summary>Replaces line breaks, because the client would read the rest of the text as another reply.</summary>
    private static void WriteLine(IBufferWriter<byte> output, ReadOnlySpan<byte> type, ReadOnlySpan<byte> text)
    {
        output.Write(type);
        for (int at; (at = text.IndexOfAny(LineBreak)) >= 0; text = text[(at + 1)..])
        {
            output.Write(text[..at]);
            output.Write(" "u8);
        }

        output.Write(text);
        output.Write(LineBreak);
    }
}
