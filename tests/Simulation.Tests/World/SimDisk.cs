using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>A row on disk, with the model's causal history if it is a record.</summary>
/// <param name="value">Its bytes.</param>
/// <param name="known">The dots in its causal history, which only the model tracks.</param>
internal sealed class Row(byte[] value, DotSet known)
{
    private Record? _record;

    public byte[] Value { get; } = value;

    public DotSet Known { get; } = known;

    public Record Record => _record ??= RecordCodec.Decode(Value);
}

/// <summary>A node's persistent state, which survives restarts.</summary>
internal sealed class SimDisk
{
    private static readonly Comparer<byte[]> ByBytes = Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y));

    private readonly SortedDictionary<byte[], Row> _rows = new(ByBytes);
    private readonly ConditionalWeakTable<byte[], Row> _read = [];
    private SortedDictionary<string, Row>? _records;

    /// <summary>The key index, which observes every write. Null until the node first starts.</summary>
    public SimKeyIndex? Keys { get; set; }

    /// <summary>The row cache of the latest process.</summary>
    public RowCache? Cache { get; set; }

    /// <summary>Called for each row that becomes durable or is removed.</summary>
    public Action<byte[], Row?>? OnPersisted { get; set; }

    public uint Epoch { get; set; } = 1;

    /// <summary>The serialized purge numbers, or null before the first purge.</summary>
    public byte[]? Purges { get; set; }

    /// <summary>The newest committed ring that the node has received.</summary>
    public Ring? Ring { get; set; }

    /// <summary>Holds the <see cref="TransferLog"/>.</summary>
    public FaultInjectionFileSystem Files => field ??= new();

    public bool IsCleanlyStopped { get; set; } = true;

    /// <summary>Set by a scenario to block all fsyncs.</summary>
    public bool IsStalled { get; set; }

    /// <summary>The read latency. A scenario sets it to simulate a gray failure, in which every read goes to disk.</summary>
    public int ReadMicroseconds { get; set; }

    /// <summary>All rows in key order. Hints sort after records.</summary>
    public IEnumerable<KeyValuePair<byte[], Row>> All => _rows;

    /// <summary>The records, by their keys.</summary>
    public IReadOnlyDictionary<string, Row> Rows => _records ??= new SortedDictionary<string, Row>(
        _rows.Where(row => RowKey.IsRecord(row.Key)).ToDictionary(row => Encoding.UTF8.GetString(RowKey.KeyOf(row.Key).Span), row => row.Value),
        StringComparer.Ordinal);

    /// <summary>The individual hints, by row key.</summary>
    public IReadOnlyDictionary<byte[], HintValue> Hints => new SortedDictionary<byte[], HintValue>(
        HintRows.Where(hint => !hint.Key.IsEmpty).ToDictionary(
            hint => hint.Row.Key, hint => HintRow.TryReadValue(hint.Row.Value.Value, out var value) ? value : throw new InvalidDataException("It is no hint.")),
        ByBytes);

    /// <summary>The hinted ranges and their targets.</summary>
    public IReadOnlyCollection<(ReplicaId Target, HintedRange Range)> HintRanges =>
    [
        .. HintRows.Where(hint => hint.Key.IsEmpty).Select(hint => HintRow.TryReadRange(hint.Row.Value.Value, out var last, out var at)
            ? (hint.Target, new HintedRange(hint.Token, last, at))
            : throw new InvalidDataException("It is no range of hints.")),
    ];

    private IEnumerable<(KeyValuePair<byte[], Row> Row, ReplicaId Target, Token Token, ReadOnlyMemory<byte> Key)> HintRows =>
        from row in _rows.Reverse().TakeWhile(row => row.Key.AsSpan().SequenceCompareTo(ChangeRows.End) >= 0)
        let hint = HintRow.TryRead(row.Key, out var target, out var token, out var key) ? (target, token, key) : default
        select (row, hint.target, hint.token, hint.key);

    /// <summary>True if it holds a hint for a target.</summary>
    public bool IsHinted(ReplicaId target, string key) => _rows.ContainsKey(HintRow.Of(target, Encoding.UTF8.GetBytes(key)))
        || HintRanges.Any(held => held.Target == target && held.Range.Contains(Simulation.TokenOf(key)));

    public Row? RowOf(string key) => RowOf(RowKey.Of(Encoding.UTF8.GetBytes(key)));

    public Row? RowOf(byte[] rowKey) => _rows.GetValueOrDefault(rowKey);

    /// <summary>
    /// The causal history of a record that was read from this disk, or null for any other record. The lookup is by array identity, because
    /// the row may have changed since.
    /// </summary>
    public DotSet? KnownTo(ReadOnlyMemory<byte> record) =>
        MemoryMarshal.TryGetArray(record, out var bytes) && bytes.Array is { Length: > 0 } array && _read.TryGetValue(array, out var row) ? row.Known : null;

    /// <summary>Makes <see cref="KnownTo"/> recognize a copy of a row, which the row cache has returned.</summary>
    public void Recognize(ReadOnlyMemory<byte> copy, Row? row)
    {
        if (row is not null && MemoryMarshal.TryGetArray(copy, out var bytes) && bytes.Array is { Length: > 0 } array) _read.TryAdd(array, row);
    }

    /// <summary>Writes or removes a row behind the replica's back. The row cache forgets it, as if it had been evicted.</summary>
    public void Write(byte[] rowKey, Row? row)
    {
        Cache?.Remove(RowId.FromRowKey(rowKey));
        Persist(rowKey, row);
    }

    /// <summary>Writes or removes a row as the storage engine does, which leaves the row cache to the replica.</summary>
    public void Persist(byte[] rowKey, Row? row)
    {
        Keys?.Writing(rowKey, row);
        if (row is null) _rows.Remove(rowKey);
        else _rows[rowKey] = row;
        if (row is not null) _read.TryAdd(row.Value, row);
        if (!rowKey.AsSpan().StartsWith(RowKey.End)) _records = null;
        Keys?.Written(rowKey);
        OnPersisted?.Invoke(rowKey, row);
    }

    /// <summary>Silently loses a record.</summary>
    public void Lose(string key) => Write(RowKey.Of(Encoding.UTF8.GetBytes(key)), null);
}
