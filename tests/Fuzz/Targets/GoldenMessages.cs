using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>Encoded messages of every kind. A golden file does not state its kind, so it counts as each kind that reproduces it.</summary>
internal static class GoldenMessages
{
    /// <summary>Small messages of different kinds often have the same encoding, so most kinds match many files.</summary>
    private const int LimitPerKind = 4;

    public static IReadOnlyList<(MessageKind Kind, byte[] Body)> All { get; } = Find([.. GoldenFiles.Hex()]);

    private static List<(MessageKind, byte[])> Find(List<byte[]> files) =>
    [
        .. Enum.GetValues<MessageKind>().SelectMany(kind => files
            .OrderByDescending(file => file.Length)
            .Where(file => IsOfKind(file, kind))
            .Take(LimitPerKind)
            .Select(file => (kind, file))),
    ];

    private static bool IsOfKind(byte[] body, MessageKind kind)
    {
        try
        {
            var message = ProtocolCodec.Decode(kind, body);
            return ProtocolCodec.KindOf(message) == kind && ProtocolCodec.Encode(message).AsSpan().SequenceEqual(body);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
