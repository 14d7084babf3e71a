using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A key as a transaction found it.</summary>
/// <param name="Value">A put that would store the same value, content type and expiry again; null if the key has no value.</param>
/// <param name="Version">The stored version; empty if there is none.</param>
internal sealed record TransactionRead(Put? Value, string Version)
{
    public static TransactionRead Of(ReadOnlyMemory<byte> key, OperationResult stored)
    {
        if (!stored.Exists) return new(null, "");
        var value = new Put(key, stored.Value) { ContentType = stored.ContentType };
        if (stored.ExpiresAtUnixMilliseconds is { } end) value = TransactionEvaluator.ExpiringAt(value, end);
        return new(value, stored.Version);
    }

    public TransactionCondition ToCondition(ReadOnlyMemory<byte> key) => Value is null
        ? new(key, TransactionConditionKind.DoesNotExist)
        : new(key, TransactionConditionKind.VersionIs) { Version = Version };
}

/// <summary>What one or more callbacks have read, required and written.</summary>
internal sealed record TransactionRun(
    ImmutableArray<TransactionCondition> Reads, ImmutableArray<TransactionCondition> Required, ImmutableArray<ClientRequest> Writes)
{
    public bool OnlyReads => Required.IsEmpty && Writes.IsEmpty;

    public IEnumerable<ReadOnlyMemory<byte>> ReadKeys => Reads.Select(read => read.Key);

    /// <summary>The keys that were both read and written. Of two concurrent runs that share one, at most one can commit.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> UpdatedKeys => ReadKeys.Intersect(Writes.Select(write => write.Key), KeyComparer.Instance);

    public Transact ToRequest() => new([.. Reads, .. Required], Writes);

    /// <summary>The key whose change made the request fail; null after any other response.</summary>
    public ReadOnlyMemory<byte>? ConflictingKey(ClientReply reply)
    {
        if (reply is ConditionFailed failed && failed.Index < Reads.Length) return Reads[failed.Index].Key;
        return null;
    }
}

/// <summary>Records the reads of a transaction, and buffers its writes. Each key is read at most once. Thread-safe.</summary>
/// <param name="read">Reads a key without this buffer's writes.</param>
internal sealed class TransactionBuffer(Func<ReadOnlyMemory<byte>, Task<TransactionRead>> read)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, Task<TransactionRead>> _reads = new(KeyComparer.Instance);
    private readonly List<ClientRequest> _writes = [];

    /// <summary>Each key's last put or delete, and the adds since.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, List<ClientRequest>> _writesByKey = new(KeyComparer.Instance);
    private readonly List<TransactionCondition> _required = [];
    private bool _hasEnded;
    private bool _isAborted;

    public bool HasEnded
    {
        get
        {
            lock (_gate) return _hasEnded;
        }
    }

    public bool HasWrites
    {
        get
        {
            lock (_gate) return _writes.Count > 0;
        }
    }

    /// <summary>The total number of reads, conditions and writes.</summary>
    public int EntryCount
    {
        get
        {
            lock (_gate) return _reads.Count + _required.Count + _writes.Count;
        }
    }

    /// <summary>Returns a key's value after the writes so far; null if it has none.</summary>
    public async Task<Put?> GetAsync(ReadOnlyMemory<byte> key)
    {
        var (reading, writes) = BeginRead(key);
        var stored = reading is null ? null : await reading.ConfigureAwait(false);
        return writes.Aggregate(stored?.Value, Apply);
    }

    /// <summary>Writes a function of a key's value. No other write of this buffer comes between the two.</summary>
    public async Task UpdateAsync(ReadOnlyMemory<byte> key, Func<Put?, Put> change)
    {
        var (reading, _) = BeginRead(key);
        var stored = reading is null ? null : await reading.ConfigureAwait(false);
        lock (_gate) Write(change(WritesOf(key).Aggregate(stored?.Value, Apply)));
    }

    public void Write(ClientRequest write)
    {
        lock (_gate)
        {
            Append(_writes, write);
            if (write is Add && _writesByKey.TryGetValue(write.Key, out var earlier)) earlier.Add(write);
            else _writesByKey[write.Key] = [write];
        }
    }

    public void Require(TransactionCondition condition) => Append(_required, condition);

    public bool HasWritten(ReadOnlyMemory<byte> key)
    {
        lock (_gate) return _writesByKey.ContainsKey(key);
    }

    /// <summary>True if the key has been read or written.</summary>
    public bool Uses(ReadOnlyMemory<byte> key)
    {
        lock (_gate) return _reads.ContainsKey(key) || _writesByKey.ContainsKey(key);
    }

    /// <summary>Discards the writes and the required conditions, and accepts no more. The reads must still be validated.</summary>
    public void Abort()
    {
        lock (_gate)
        {
            ThrowIfEnded();
            _isAborted = true;
            _writes.Clear();
            _writesByKey.Clear();
            _required.Clear();
        }
    }

    /// <param name="commits">False to keep only the reads.</param>
    public TransactionRun End(bool commits)
    {
        lock (_gate)
        {
            _hasEnded = true;
            var reads = _reads.Where(entry => entry.Value.IsCompletedSuccessfully)
                .Select(entry => entry.Value.Result.ToCondition(entry.Key));
            return commits ? new([.. reads], [.. _required], [.. _writes]) : new([.. reads], [], []);
        }
    }

    private static Put? Apply(Put? value, ClientRequest write)
    {
        if (write is not Add add) return write as Put;
        var (sum, unfit) = NumberText.Add(value?.Value, add.By);
        if (unfit is { } reason) throw RequestBuilder.ExceptionOf(new UnfitValue(reason), add);
        var bytes = NumberText.ToBytes(sum);
        return value is null ? new Put(add.Key, bytes) : value with { Value = bytes };
    }

    /// <summary>Returns the key's writes, and its read unless they have replaced the stored value.</summary>
    private (Task<TransactionRead>? Reading, List<ClientRequest> Writes) BeginRead(ReadOnlyMemory<byte> key)
    {
        lock (_gate)
        {
            ThrowIfEnded();
            var writes = WritesOf(key);
            if (writes is [not Add, ..]) return (null, writes);
            if (!_reads.ContainsKey(key)) _reads[key] = read(key);
            return (_reads[key], writes);
        }
    }

    private List<ClientRequest> WritesOf(ReadOnlyMemory<byte> key) => _writesByKey.TryGetValue(key, out var writes) ? [.. writes] : [];

    private void Append<T>(List<T> list, T entry)
    {
        lock (_gate)
        {
            ThrowIfEnded();
            if (_isAborted) throw new InvalidOperationException("The transaction has been aborted. Return from its callback after Abort.");
            list.Add(entry);
        }
    }

    private void ThrowIfEnded()
    {
        if (_hasEnded) throw new InvalidOperationException("The transaction has ended. Use it only until its callback returns.");
    }
}
