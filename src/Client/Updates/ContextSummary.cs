using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>What a client can learn from a context token without the ring. <see cref="ContextSeal"/> describes the layout.</summary>
/// <param name="PurgeNumber">The purge number of the key's partition; 0 for a key without a record.</param>
/// <param name="Counters">The highest counter of each actor, including the dot of the write that returned the token.</param>
internal sealed record ContextSummary(ulong PurgeNumber, Dictionary<(uint Replica, uint Epoch), ulong> Counters)
{
    private const int HeadBytes = 1 + sizeof(ulong);

    /// <summary>Decodes a token without verifying it. Returns null if its format is unknown.</summary>
    public static ContextSummary? Of(ReadOnlyMemory<byte> token)
    {
        if (token.Length <= HeadBytes + ContextSeal.ChecksumBytes || token.Span[0] != ContextSeal.FormatVersion) return null;
        using var input = new CodedInputStream(token[HeadBytes..^ContextSeal.ChecksumBytes].ToArray());
        try
        {
            var summary = new ContextSummary(input.ReadUInt64(), []);
            // The number of entries is not needed, because a write's dot follows them in the same form.
            input.ReadUInt32();
            while (!input.IsAtEnd)
            {
                var actor = (input.ReadUInt32(), input.ReadUInt32());
                summary.Counters[actor] = Math.Max(input.ReadUInt64(), summary.Counters.GetValueOrDefault(actor));
            }

            return summary;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>True if the reader of this context has seen every version of the other, or versions that supersede them.</summary>
    public bool Includes(ContextSummary other) => other.Counters.All(entry => Counters.GetValueOrDefault(entry.Key) >= entry.Value);
}
