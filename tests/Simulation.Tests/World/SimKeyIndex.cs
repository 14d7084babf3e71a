using System.Buffers;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs the real <see cref="KeyIndex"/> beside a <see cref="SimDisk"/>, and checks that a complete index lists every record with a value.
/// It models the notes in the commit log, and flushes, applies, builds, sweeps, fails, corrupts and restores the index at random.
/// </summary>
/// <remarks>
/// A row that reaches the disk outside of a replica's batch counts as a bulk load, or as a range drop if it is removed. While the node is
/// down, it counts as a write by an older release. The random choices have their own generator and schedule no events, so the index does
/// not change the rest of a seed's run.
/// </remarks>
#pragma warning disable CA1001 // A crash abandons the index, which holds only managed memory.
internal sealed class SimKeyIndex(SimNode node)
#pragma warning restore CA1001
{
    private const ulong StoreId = 1;

    private static readonly ReplicaKeyScan All = new(default, default, ReplicaKeyScan.MaximumKeys, ReplicaKeyScan.MaximumBytes);

    private readonly Random _random = new((node.Simulation.Chance.Seed * 31) + (int)node.Id.Value);
    private readonly MemoryKeyIndexStore _entries = new();
    private readonly List<(ulong Sequence, byte[] Note)> _log = [];

    /// <summary>The rows of the batches in flight, by the identity of their row keys.</summary>
    private readonly Dictionary<byte[], (byte[] Note, bool IsFirst, bool IsLast)> _committing = new(ReferenceEqualityComparer.Instance);

    /// <summary>
    /// The rows that were removed without the replica's knowledge. A batch in flight may restore one as an overwrite, which the storage
    /// actor prevents by running a drop between batches.
    /// </summary>
    private readonly HashSet<byte[]> _removed = new(RowKeyComparer.Instance);

    private KeyIndex _index = null!;
    private StoreNotes _notes = null!;
    private IDisposable? _load;

    /// <summary>Puts back a copy of the index from a random earlier moment; null if none was taken.</summary>
    private Action? _restoreCopy;

    /// <summary>The time that the index sees during a check.</summary>
    private long? _checkedTime;
    private ulong _flushed;
    private ulong _sequence;
    private ulong _visible;

    public KeyIndex Index => _index;

    /// <summary>True if a request also completes the field indexes. Otherwise, their builds mostly advance with the writes.</summary>
    public bool CompletesFields { get; set; }

    private Simulation Simulation => node.Simulation;

    /// <summary>Recovers the index as a starting process does.</summary>
    public void Start()
    {
        _committing.Clear();
        _entries.Close();
        RestoreOldCopy();
        _index = new KeyIndex(_entries, StoreId)
        {
            Steps = new KeyIndexSteps(rowLimit: 1 + _random.Next(3)),
            BacklogLimitBytes = 32,
            VerifiedTime = () => _checkedTime ?? node.Clocks.VerifiedMilliseconds,
            StoresExpiry = () => true,
        };
        _index.Declare(node.Ring.StoredIndexes);
        _notes = new StoreNotes(leaves: null, _index);
        _notes.Begin(Simulation.Bug == PlantedBug.KeyIndexGapIgnored ? 0 : _flushed);
        if (_log.Count == 0) _notes.Take(_flushed, []);
        foreach (var (sequence, note) in _log) _notes.Take(sequence, note);
        Flush();
        _index.Start(() => new Snapshot(node.Disk, _visible));
        Check();
    }

    /// <summary>Announces a batch, whose note takes effect if its rows reach the disk.</summary>
    public void Committing(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, ReadOnlyMemory<byte> note)
    {
        var copy = Simulation.Bug == PlantedBug.FieldChangesNotNoted && _random.Next(2) == 0 ? WithoutFields(note.Span) : note.ToArray();
        for (var row = 0; row < rows.Count; row++) _committing[rows[row].Key] = (copy, row == 0, row == rows.Count - 1);
    }

    /// <summary>Called before a row is written to the disk.</summary>
    public void Writing(byte[] rowKey, Row? row)
    {
        var isNoted = _committing.TryGetValue(rowKey, out var batch);
        if (batch.IsFirst)
        {
            Log(batch.Note);
            _notes.Take(_sequence, batch.Note);
            Act();
        }

        if (!RowKey.IsRecord(rowKey) || (isNoted && !_removed.Remove(rowKey))) return;
        if (!node.IsUp && !isNoted) Log([1]);
        else if (row is not null) Load(rowKey, row);
        else if (!isNoted) Drop(rowKey);
    }

    /// <summary>Called after a row has been written to the disk.</summary>
    public void Written(byte[] rowKey)
    {
        _load?.Dispose();
        _load = null;
        if (_committing.Remove(rowKey, out var batch) && !batch.IsLast) return;
        _visible = _sequence;
        if (!node.IsUp) return;
        _notes.Dropped();
        Act();
        if (_random.Next(4) == 0) Check();
    }

    /// <summary>Serves a request. It completes the index first, so that scenarios do not depend on this class's random faults.</summary>
    public ReplicaReply Read(ReplicaKeyScan scan)
    {
        _entries.IsFailing = false;
        var steps = scan.Index == KeyChange.KeyOrder || CompletesFields || _random.Next(2) == 0 ? int.MaxValue : 1;
        while (steps-- > 0 && _index.Maintain() == MaintenanceResult.Worked) Simulation.Checker.Cover("key index step");
        var reply = new KeyScan([_index], [], scan) { Hints = node.HintStatusOf(TokenRange.All) }.Read();
        return Simulation.Bug == PlantedBug.UnsortedKeysIgnored && reply is ReplicaKeys page ? page with { Unsorted = [] } : reply;
    }

    private static byte[] WithoutFields(ReadOnlySpan<byte> note)
    {
        StoreNote.TryRead(note, out var leaves, out var keys);
        var kept = new KeyChanges();
        foreach (var change in KeyChanges.Read(keys.ToArray()).Where(change => change.Index == KeyChange.KeyOrder)) kept.Add(change);
        var written = new ArrayBufferWriter<byte>();
        StoreNote.Write(written, leaves, kept.Encoded.Span);
        return written.WrittenSpan.ToArray();
    }

    /// <summary>Sometimes replaces the index with a recent copy, or with the one from the first start, which ends before the log begins.</summary>
    private void RestoreOldCopy()
    {
        if (_restoreCopy is not null && _random.Next(2) == 0)
        {
            _restoreCopy();
            Simulation.Checker.Cover("key index restored");
            return;
        }

        if (_flushed == 0 || _random.Next(4) > 0) return;
        _entries.IsFailing = false;
        _entries.Delete();
        _entries.Open();
        _entries.Commit([], new KeyIndexState(StoreId, Sequence: 0));
        _entries.Close();
        Simulation.Checker.Cover("key index restored");
    }

    private void Log(byte[] note) => _log.Add((++_sequence, note));

    private void Load(byte[] rowKey, Row row)
    {
        if (Simulation.Bug == PlantedBug.KeyIndexMissesBulkLoad) return;
        if (_random.Next(2) == 0) _restoreCopy = _entries.Copy();
        var keys = new BulkKeys { Indexes = _index.Declared };
        var record = Simulation.Bug == PlantedBug.FieldsMissBulkLoad ? [] : row.Value;
        if (KeyLifetime.Of(RecordOutline.Of(row.Value)) is { IsIndexed: true } lifetime) keys.Add(rowKey, lifetime, record);
        _load = _index.AddBulk(keys);
        Simulation.Checker.Cover("key index bulk load");
        Act();
    }

    private void Drop(byte[] rowKey)
    {
        _removed.Add(rowKey);
        _notes.Dropping(rowKey, RowKey.After(rowKey));
        Simulation.Checker.Cover("key index drop");
        Act();
    }

    private void Flush()
    {
        _notes.Keep();
        _log.Clear();
        _flushed = _sequence;
    }

    private void Act()
    {
        switch (_random.Next(100))
        {
            case < 20:
                _index.Apply();
                break;
            case < 50:
                if (_index.Maintain() == MaintenanceResult.Worked) Simulation.Checker.Cover("key index step");
                break;
            case < 60:
                Flush();
                break;
            case < 62:
                _entries.IsFailing = true;
                break;
            case < 70:
                _entries.IsFailing = false;
                break;
            case 70:
                _entries.Corrupt();
                Simulation.Checker.Cover("key index corrupt");
                break;
            case 71 or 72:
                // A drop of rows that have all been rewritten, as after corruption. The sweep must keep every key.
                _notes.Dropping(default, default);
                _notes.Dropped();
                break;
        }
    }

    /// <summary>Checks the index before any key expires, and just before each one does.</summary>
    private void Check()
    {
        CheckAt(0);
        var expiries = node.Disk.Rows.Values.Select(row => RecordOutline.Of(row.Value).LatestExpiry).Where(expiry => expiry > 0);
        foreach (var expiry in expiries.Distinct().Take(4)) CheckAt(expiry - 1);
    }

    private void CheckAt(long time)
    {
        _checkedTime = time;
        var page = _index.Read(All);
        _checkedTime = null;
        if (page is not { IsEnd: true }) return;
        Simulation.Checker.Cover("key index checked");
        var listed = page.Keys.Select(key => Encoding.UTF8.GetString(key.Span)).ToHashSet();
        foreach (var (key, row) in node.Disk.Rows)
        {
            if (!listed.Contains(key) && row.Record.Siblings.Any(sibling => !sibling.IsTombstone && !HasExpired(sibling, time)))
                throw new SimulationFault($"The key index of {node} omits '{key}', whose record is {row.Record}.");
        }
    }

    private static bool HasExpired(Sibling sibling, long time) =>
        time > 0 && (sibling.DroppedValueHash is not null || sibling.ExpiresAtUnixMilliseconds <= time);

    private sealed class Snapshot(SimDisk disk, ulong sequence) : ISnapshot
    {
        public ulong Sequence => sequence;

        public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key) => disk.RowOf(key.ToArray()) is { } row ? (ReadOnlyMemory<byte>?)row.Value : null;

        public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys) => [.. keys.Select(key => Get(key.Span))];

        public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward) =>
            disk.All.Where(row => from.Span.SequenceCompareTo(row.Key) <= 0 && until.Span.SequenceCompareTo(row.Key) > 0)
                .Select(row => new StorageRow(row.Key, row.Value.Value));

        public void Dispose()
        {
        }
    }
}
