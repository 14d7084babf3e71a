using System.Globalization;

namespace AkkaKv.Node.Tests;

/// <summary>Formats replies as text without losing their types or bytes.</summary>
internal static class ReplyText
{
    public static string Of(RespValue reply)
    {
        var items = reply.Items.ToArray().Select(Of);
        return reply.Kind switch
        {
            RespKind.Null => "nil",
            RespKind.NullArray => "nil array",
            RespKind.Status => Escape(reply.Bytes),
            RespKind.Error => $"-{Escape(reply.Bytes)}",
            RespKind.Integer => reply.Number.ToString(CultureInfo.InvariantCulture),
            RespKind.Bulk => $"\"{Escape(reply.Bytes)}\"",
            RespKind.Map => $"{{{string.Join(", ", items)}}}",
            RespKind.Pairs => List(items.Chunk(2).Select(List)),
            RespKind.Array => List(items),
            RespKind.Set => $"set {List(items)}",
            _ => reply.ToString(),
        };
    }

    public static string Escape(ReadOnlyMemory<byte> bytes) =>
        string.Concat(bytes.ToArray().Select(code => code is < 32 or > 126 or (byte)'\\' ? $"\\x{code:x2}" : ((char)code).ToString()));

    private static string List(IEnumerable<string> items) => $"[{string.Join(", ", items)}]";
}
