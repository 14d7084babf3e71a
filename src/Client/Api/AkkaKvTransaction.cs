using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>One run of a transaction's callback. Reads see its own writes, which are buffered until it returns. Thread-safe.</summary>
public sealed class AkkaKvTransaction
{
    private readonly AkkaKvSerializer _serializer;
    private readonly Func<ReadOnlyMemory<byte>, Task<OperationResult>> _read;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, Task<OperationResult>> _reads = new(KeyComparer.Instance);
    private readonly List<ClientRequest> _writes = [];
    private readonly List<TransactionCondition> _required = [];
    private bool _hasEnded;

    internal AkkaKvTransaction(AkkaKvSerializer serializer, Func<ReadOnlyMemory<byte>, Task<OperationResult>> read) =>
        (_serializer, _read) = (serializer, read);

    /// <summary>Returns a key's value, or the default if it has none. The transaction commits only if the key is unchanged.</summary>
    public async Task<T?> GetAsync<T>(string key)
    {
        var bytes = KeyText.ToBytes(key);
        List<ClientRequest> writes;
        Task<OperationResult>? reading = null;
        lock (_gate)
        {
            ThrowIfEnded();
            writes = _writes.FindAll(write => write.Key.Span.SequenceEqual(bytes.Span));
            if (writes is [] or [Protocol.Add, ..] && !_reads.TryGetValue(bytes, out reading)) _reads[bytes] = reading = _read(bytes);
        }

        var stored = reading is null ? null : await reading.ConfigureAwait(false);
        var value = writes.Aggregate(stored is { Exists: true } ? new StoredValue(stored.Value, stored.ContentType) : null, Apply);
        return value is null ? default : ValueCodec.Decode<T>(_serializer, bytes, value.Bytes.ToArray(), value.ContentType);
    }

    /// <summary>Stores a value. Without a time to live, it does not expire.</summary>
    public void Put<T>(string key, T value, TimeSpan? timeToLive = null)
    {
        var (bytes, contentType) = ValueCodec.Encode(_serializer, value);
        Append(_writes, new Put(KeyText.ToBytes(key), bytes.ToArray()) { ContentType = contentType, TimeToLive = timeToLive });
    }

    /// <summary>Deletes a key, if it exists.</summary>
    public void Delete(string key) => Append(_writes, new Delete(KeyText.ToBytes(key)));

    /// <summary>Adds to a counter without reading it, so other changes cause no conflict. A missing key counts as 0.</summary>
    public void Add(string key, long by = 1) => Append(_writes, new Add(KeyText.ToBytes(key), by));

    /// <summary>Commits only if the lock has been neither released nor acquired by another holder. A failure is not retried.</summary>
    public void Require(AkkaKvLease lease)
    {
        ArgumentNullException.ThrowIfNull(lease);
        Append(_required, TransactionCondition.HoldsLock(lease.Key, lease.FencingToken));
    }

    /// <summary>Returns the request that commits this run, or only validates its reads. The reads are its first conditions.</summary>
    internal (Transact Request, int ReadCount) End(bool commits)
    {
        lock (_gate)
        {
            _hasEnded = true;
            var reads = _reads.Where(read => read.Value.IsCompletedSuccessfully).Select(read => read.Value.Result.Exists
                ? new TransactionCondition(read.Key, TransactionConditionKind.VersionIs) { Version = read.Value.Result.Version }
                : new TransactionCondition(read.Key, TransactionConditionKind.DoesNotExist)).ToList();
            return (commits ? new Transact([.. reads, .. _required], [.. _writes]) : new Transact([.. reads], []), reads.Count);
        }
    }

    private static StoredValue? Apply(StoredValue? value, ClientRequest write)
    {
        if (write is not Add add) return write is Put put ? new StoredValue(put.Value, put.ContentType) : null;
        var (sum, unfit) = NumberText.Add(value?.Bytes, add.By);
        if (unfit is { } reason) throw RequestBuilder.ExceptionOf(new UnfitValue(reason), add);
        return new StoredValue(NumberText.ToBytes(sum), value?.ContentType ?? "");
    }

    private void Append<T>(List<T> list, T entry)
    {
        lock (_gate)
        {
            ThrowIfEnded();
            list.Add(entry);
        }
    }

    private void ThrowIfEnded()
    {
        if (_hasEnded) throw new InvalidOperationException("The transaction has ended. Use it only until its callback returns.");
    }
}
