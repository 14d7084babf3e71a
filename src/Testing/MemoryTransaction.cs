using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>Buffers one transaction's writes, and applies them if it succeeds. The caller holds the replica's lock.</summary>
internal sealed class MemoryTransaction(
    TimeProvider time,
    Func<ReadOnlyMemory<byte>, KeyRead> read,
    Func<ReadOnlyMemory<byte>, bool> isHeldLease,
    Func<WriteRequest, ClientReply> write) : ITransactionKeys
{
    private readonly Dictionary<ReadOnlyMemory<byte>, KeyRead> _reads = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, KeyRead> _writes = new(KeyComparer.Instance);

    public long Now { get; } = time.GetUtcNow().ToUnixTimeMilliseconds();

    public KeyRead Read(ReadOnlyMemory<byte> key) =>
        _writes.GetValueOrDefault(key) ?? _reads.GetValueOrDefault(key) ?? (_reads[key] = read(key));

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value) => _writes[key] = new KeyRead(read(key).Revision + 1) { Value = value };

    public ClientReply Run(Transact request)
    {
        var reply = TransactionEvaluator.Run(request, this);
        if (reply is RequestFailure) return reply;
        foreach (var (key, state) in _writes)
        {
            if (state.Value is not null && isHeldLease(key)) return LeaseHeld.InTransaction(key);
        }

        foreach (var (key, state) in _writes)
        {
            write(state.Value is not { } value ? new Delete(key) : new Put(key, value.Bytes)
            {
                ContentType = value.ContentType,
                ExpiresAtUnixMilliseconds = value.ExpiresAt,
                TimeToLive = value.ExpiresAt is { } end ? TimeSpan.FromMilliseconds(end - Now) : null,
            });
        }

        return reply;
    }
}
