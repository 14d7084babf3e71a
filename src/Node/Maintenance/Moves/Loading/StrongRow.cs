using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The ballots of a strong key, as a stream has shown them. Both are the default if they cannot be read.</summary>
internal readonly record struct StrongRow(byte[] RowKey, Ballot Promised, Ballot Accepted)
{
    /// <summary>Reads a whole record, or one of a listing. Returns null if it has no Paxos state.</summary>
    public static StrongRow? Of(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record)
    {
        if (!RegisterCodec.IsRegister(record)) return null;
        try
        {
            var (promised, accepted) = RegisterCodec.BallotsOf(record);
            return new StrongRow(rowKey.ToArray(), promised, accepted);
        }
        catch (InvalidDataException)
        {
            return new StrongRow(rowKey.ToArray(), default, default);
        }
    }
}
