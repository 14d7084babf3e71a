using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Loads a partition into a real store while clients write to it, purges start, ranges are dropped, tables are flushed and compacted, and
/// the power fails at random I/O calls.
/// </summary>
/// <remarks>
/// These invariants are checked after each chunk, after each recovery, and at the end:
/// <list type="bullet">
/// <item>The store has every acknowledged write, and every source version up to the saved cursor.</item>
/// <item>A purged version that the store lacked when the purge's barrier passed never appears.</item>
/// <item>The purge number is at least that of every committed chunk.</item>
/// <item>Every Merkle tree leaf matches the rows, unless its block is doubtful. Without faults, no block is.</item>
/// <item>The key index lists every record.</item>
/// <item>A snapshot never changes.</item>
/// </list>
/// A seed fixes the order of all events, but background compactions can shift the I/O call at which the power fails.
/// </remarks>
#pragma warning disable CA1001 // Run stops the last process.
internal sealed class LoadRun
#pragma warning restore CA1001
{
    private const int Steps = 400;
    private const int KeyCount = 24;

    private static readonly byte[][] Keys = LoadRows.Keys(KeyCount);
    private static readonly Dot SourceDot = LoadRows.DotOf(2);

    private readonly Chance _chance;
    private readonly LoadBug _bug;
    private readonly Action<string>? _trace;
    private readonly LoadLimits _limits;
    private readonly double _writeChance;
    private readonly Dictionary<string, int> _coverage = [];

    /// <summary>For each key, the versions that the store must have.</summary>
    private readonly HashSet<Dot>[] _required = [.. Keys.Select(_ => new HashSet<Dot>())];
    private readonly HashSet<int> _purgedAtSource = [];
    private readonly HashSet<int> _mustStayPurged = [];

    private FaultInjectionFileSystem _files;
    private LoadProcess _process = null!;
    private PurgeTable _purges = null!;
    private byte[]? _savedPurges;
    private ulong _sourcePurgeNumber;
    private ulong _loadedPurgeNumber;
    private (ISnapshot Snapshot, string Rows)? _held;
    private Task? _load;
    private volatile bool _hasCrashed;
    private bool _mayHaveDoubts;
    private ulong _lastWriter = 2;

    /// <summary>The first key that is not durably loaded.</summary>
    private int _cursor;

    /// <summary>Incremented by a drop, after which the partition is loaded again from the start.</summary>
    private int _move;

    private LoadRun(int seed, LoadBug bug, Action<string>? trace)
    {
        (_chance, _bug, _trace, _files) = (new Chance(seed), bug, trace, new FaultInjectionFileSystem(seed));
        _limits = new LoadLimits { MinimumTableBytes = _chance.OneOf([0, 0, 200]), TableRows = _chance.Between(2, KeyCount) };
        _writeChance = _chance.OneOf([0.02, 0.1, 0.2]);
    }

    /// <summary>Runs a seed, and returns its coverage counters. Throws <see cref="SimulationFault"/> on a violation.</summary>
    public static IReadOnlyDictionary<string, int> Run(int seed, LoadBug bug = LoadBug.None, Action<string>? trace = null)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var run = new LoadRun(seed, bug, trace);
        run.Start();
        try
        {
            run.Run();
            return run._coverage;
        }
        finally
        {
            run.Stop();
        }
    }

    private void Run()
    {
        for (var step = 0; step < Steps; step++)
        {
            try
            {
                if (_chance.Of(0.005)) CrashSoon();
                Step();
            }
            catch (Exception e) when (_hasCrashed && e is not SimulationFault { InnerException: null })
            {
                _trace?.Invoke(e.Message);
            }

            if (_hasCrashed) Recover();
        }

        _files.OnCall = null;
        if (_hasCrashed) Recover();
        while (_cursor < KeyCount || _process.PendingEvents > 0) Advance();
        Verify();
        while (_process.Leaves.NextDoubtful(_ => false) is { } block) LeafCheck.Run(_process.Leaves, block, _process.Store);
        if (_mayHaveDoubts) _process.Leaves.TryKeep();
        _mayHaveDoubts = false;
        Verify();

        // A clean restart reads no rows.
        Stop();
        Start();
        Verify();
    }

    private void Step()
    {
        if (_chance.Of(_writeChance)) Write();
        else if (_chance.Of(0.01)) Purge();
        else if (_chance.Of(0.01)) Drop();
        else if (_chance.Of(0.02)) (_chance.Of(0.7) ? _process.Store.FlushAsync() : _process.Store.CompactAsync()).GetAwaiter().GetResult();
        else if (_chance.Of(0.02)) HoldSnapshot();
        else if (_chance.Of(0.03)) CheckLeaves();
        else if (_chance.Of(0.03)) _process.Index.Maintain();
        else Advance();
    }

    private void Advance()
    {
        if (_load is { IsCompleted: true } ended)
        {
            _load = null;
            ended.GetAwaiter().GetResult();
        }

        if (_cursor < KeyCount) _load ??= LoadAsync();
        if (_process.PendingEvents > 0) _process.RunEvent(_chance.Between(0, _process.PendingEvents - 1));
    }

    /// <summary>Loads the source's rows from the cursor onward, as a partition move does.</summary>
    private async Task LoadAsync()
    {
        var (move, added, purgeNumber) = (_move, new List<int>(), 0ul);
        using var load = _process.CreateLoader(_limits).Begin(TokenRange.All);
        try
        {
            for (var key = _cursor; key < KeyCount && move == _move; key++)
            {
                if (!_purgedAtSource.Contains(key))
                {
                    load.Add(Keys[key], LoadRows.RecordOf(SourceDot), purgeNumber = _sourcePurgeNumber);
                    added.Add(key);
                }

                await _process.YieldAsync();
                if (!load.IsFull && key < KeyCount - 1) continue;
                await load.CommitAsync(default);
                if (move != _move) return;
                foreach (var loaded in added) _required[loaded].Add(SourceDot);
                (_cursor, _loadedPurgeNumber) = (key + 1, Math.Max(_loadedPurgeNumber, purgeNumber));
                added.Clear();
                Cover("chunk committed");
                Verify();
            }
        }
        catch (RefusalException e)
        {
            _mayHaveDoubts = true;
            Cover($"chunk rejected: {e.Refusal.Reason}");
        }
    }

    private void Write()
    {
        var key = Math.Min(KeyCount - 1, _chance.Of(0.7) ? _cursor + _chance.Between(0, _limits.TableRows) : _chance.Between(0, KeyCount));
        if (_required[key].Count > 3) return;
        var dot = LoadRows.DotOf(++_lastWriter);
        _trace?.Invoke($"writing {dot} to key {key}");
        _process.Send(new ReplicaStore(RowKey.KeyOf(Keys[key]), LoadRows.RecordOf(dot)) { PurgeNumber = ulong.MaxValue }, reply =>
        {
            if (reply is ReplicaStored) _required[key].Add(dot);
        });
    }

    /// <summary>Purges a key at the source. The receiver may take part, or learn the number only from the next rows.</summary>
    private void Purge()
    {
        var key = Math.Min(KeyCount - 1, _cursor + _chance.Between(0, 3));
        _purgedAtSource.Add(key);
        _sourcePurgeNumber++;
        Cover("purge");
        if (_chance.Of(0.3)) return;
        _purges.TryRaise(TokenRange.All, _sourcePurgeNumber, id: _sourcePurgeNumber);
        _process.Send(new StoreBarrier(), reply =>
        {
            if (reply is ReplicaStored && !Has(key, SourceDot)) _mustStayPurged.Add(key);
        });
    }

    private void Drop()
    {
        var (from, until) = LoadProcess.Shape.RowsOf(LoadProcess.Shape.RangeOf(_chance.Between(0, 1), partitions: 2));
        _process.Send(new TrackRangeRequest(from, until), _ => _process.Send(new RangeDropRequest(from, until), _ => { }));
    }

    private void OnDropping(RangeDropRequest drop)
    {
        Cover("range dropped");
        (_cursor, _move, _mayHaveDoubts) = (0, _move + 1, true);
        for (var key = 0; key < KeyCount; key++)
        {
            if (Keys[key].AsSpan().SequenceCompareTo(drop.From.Span) >= 0 && Keys[key].AsSpan().SequenceCompareTo(drop.Until.Span) < 0)
                _required[key].Clear();
        }
    }

    private void HoldSnapshot()
    {
        _held?.Snapshot.Dispose();
        _held = null;
        var snapshot = _process.Store.TakeSnapshot();
        _held = (snapshot, Describe(snapshot));
    }

    private void CheckLeaves()
    {
        var block = _chance.Between(0, LoadProcess.Shape.Blocks - 1);
        if (LeafCheck.Run(_process.Leaves, block, _process.Store) is { WasDoubtful: false, WrongLeaves: > 0 })
            throw new SimulationFault($"Block {block} is not doubtful, but has wrong leaves.");
    }

    private void CrashSoon()
    {
        var call = _files.Calls + _chance.Between(1, 40);
        _files.OnCall = io =>
        {
            if (io.Number != call) return IoFault.None;
            _hasCrashed = true;
            return IoFault.Crash;
        };
    }

    private void Recover()
    {
        Cover("crash");
        Stop();
        (_files, _hasCrashed, _load, _mayHaveDoubts) = (_files.AfterCrash(), false, null, true);
        if (_bug == LoadBug.DoubtsForgotten) DirtyBlocksFile.Delete(_files, LoadProcess.Directory);
        if (_bug == LoadBug.PurgeNumberForgotten) _savedPurges = null;
        Start();
        Verify();
    }

    private void Start()
    {
        _purges = new PurgeTable(bytes => _savedPurges = bytes);
        if (_savedPurges is { } saved) _purges.TakeAll(saved);
        _process = new LoadProcess(_files, _purges, _bug) { OnDropping = OnDropping };
    }

    private void Stop()
    {
        _held?.Snapshot.Dispose();
        _held = null;
        _process.Dispose();
    }

    private void Verify()
    {
        var expected = new ulong[LoadProcess.Shape.Leaves];
        var indexed = _process.Index.Read(new ReplicaKeyScan(default, default, ReplicaKeyScan.MaximumKeys, ReplicaKeyScan.MaximumBytes));
        for (var key = 0; key < KeyCount; key++)
        {
            var record = Read(key);
            if (record is not null && indexed is { } page && !page.Keys.Any(listed => listed.Span.SequenceEqual(RowKey.KeyOf(Keys[key]).Span)))
                throw new SimulationFault($"The key index omits key {key}.");
            foreach (var dot in _required[key].Where(dot => record?.Vector.Covers(dot) != true))
                throw new SimulationFault($"Key {key} has lost version {dot}: {record}.");
            if (_mustStayPurged.Contains(key) && record?.Vector.Covers(SourceDot) == true)
                throw new SimulationFault($"The purged version of key {key} has reappeared.");
            expected[LoadProcess.Shape.LeafOf(RowKey.TokenOf(Keys[key]))] ^= record?.Hash(RowKey.KeyOf(Keys[key]).Span) ?? 0;
        }

        _process.Leaves.AddTo(0, expected);
        for (var block = 0; block < LoadProcess.Shape.Blocks; block++)
        {
            var isWrong = expected.AsSpan(block * LoadProcess.Shape.BlockLeaves, LoadProcess.Shape.BlockLeaves).ContainsAnyExcept(0ul);
            var isDoubtful = _process.Leaves.IsDoubtful(block);
            if (isDoubtful && !_mayHaveDoubts) throw new SimulationFault($"Block {block} is doubtful without a reason.");
            if (isWrong && !isDoubtful) throw new SimulationFault($"The leaves of block {block} do not match the rows.");
        }

        if (_purges.NumberOf(default) < _loadedPurgeNumber) throw new SimulationFault($"Purge number {_loadedPurgeNumber} was lost.");
        if (_held is not var (snapshot, rows)) return;
        using var unpinned = _bug == LoadBug.SnapshotNotPinned ? new Snapshot(_process.Store.Versions.Lease(out _), snapshot.Sequence) : null;
        if (Describe(unpinned ?? snapshot) != rows) throw new SimulationFault("A snapshot has changed.");
    }

    private Record? Read(int key) => _process.Store.Get(Keys[key]) is { } bytes ? RecordCodec.Decode(bytes) : null;

    private bool Has(int key, Dot dot) => Read(key)?.Vector.Covers(dot) == true;

    private void Cover(string what)
    {
        _trace?.Invoke($"{what}; the cursor is at key {_cursor}");
        _coverage[what] = _coverage.GetValueOrDefault(what) + 1;
    }

    private static string Describe(ISnapshot snapshot) =>
        string.Join(' ', snapshot.Scan(default, default).Select(row => Convert.ToHexString([.. row.Key.Span, .. row.Value.Span])));
}
