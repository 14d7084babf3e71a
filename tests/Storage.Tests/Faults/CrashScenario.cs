using System.Collections.Immutable;

namespace AkkaKv.Storage.Tests;

/// <summary>
/// A seeded sequence of operations (single and concurrent commits, flushes, compactions, range drops, ingestions, clean restarts) and a
/// model of its effects. After an interrupted run, the recovered store must equal the model at some batch no older than the last
/// acknowledged one.
/// </summary>
internal sealed class CrashScenario
{
    private const int Steps = 24;
    private const int Keys = 24;

    private readonly Random _random;
    private readonly StorageOptions _options;

    /// <summary>The rows after each submitted batch, by the sequence number of its last row.</summary>
    private readonly Dictionary<ulong, ImmutableSortedDictionary<string, string>> _states = [];

    /// <summary>A submitted but unacknowledged drop or ingestion, and the rows before it. Neither has a sequence number.</summary>
    private (ulong Sequence, ImmutableSortedDictionary<string, string> Rows)? _beforeChange;

    /// <summary>Every row that was submitted, including those that were replaced or lost.</summary>
    private readonly List<(string Key, string Value)> _submitted = [];

    private ulong _handedIn;
    private ulong _acknowledged;

    public CrashScenario(int seed, StorageOptions options)
    {
        _random = new Random(seed);
        _options = options with { RowDigester = Rows.DigestOf };
        _states[0] = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
    }

    /// <summary>Runs to the end or until the disk fails, and leaves the store in that state. Its threads have exited on return.</summary>
    public async Task RunAsync(IFileSystem files)
    {
        LsmStore? store = null;
        try
        {
            store = Rows.Open(files, _options);
            for (var step = 0; step < Steps; step++)
            {
                if (_options.Sharding is not null && _random.Next(4) == 0)
                    await IngestAsync(store);

                switch (_random.Next(12))
                {
                    case < 5:
                        await CommitAsync(store, batches: 1);
                        break;
                    case < 7:
                        await CommitAsync(store, batches: _random.Next(2, 5));
                        break;
                    case < 9:
                        await store.FlushAsync();
                        break;
                    case 9:
                        await store.CompactAsync();
                        break;
                    case 10:
                        await DropRangeAsync(store);
                        break;
                    default:
                        await store.DisposeAsync();
                        store = Rows.Open(files, _options);
                        break;
                }
            }
        }
        catch (Exception failure) when (failure is IOException or StorageReadOnlyException or CompactionFailedException)
        {
            // The injected fault ends this run.
        }
        finally
        {
            if (store is not null)
                await store.DisposeAsync();
        }
    }

    /// <summary>Commits one more row, which must succeed.</summary>
    public Task CommitOneMoreAsync(LsmStore store)
    {
        _handedIn = store.SyncedSequence;
        return CommitAsync(store, batches: 1);
    }

    public void Verify(LsmStore store, string context)
    {
        var sequence = store.SyncedSequence;
        Assert.True(sequence >= _acknowledged, $"{context}: acknowledged up to {_acknowledged}, found up to {sequence}");
        Assert.True(_states.TryGetValue(sequence, out var expected), $"{context}: sequence {sequence} is in the middle of a batch");

        if (_beforeChange is { } before && before.Sequence == sequence && before.Rows.Count == store.ScanAll().Count)
            _states[sequence] = expected = before.Rows;

        var rows = expected.Select(row => (row.Key, row.Value));
        Assert.True(rows.SequenceEqual(store.ScanAll()), $"{context}: a scan shows other rows than the model");
        for (var key = 0; key < Keys; key++)
        {
            var name = KeyName(key);
            Assert.True(store.Get(name) == expected.GetValueOrDefault(name), $"{context}: {name} is not what the model holds");
            var lookup = store.TryGetFromMemory(Rows.Bytes(name), out _);
            var mayBe = expected.ContainsKey(name) ? MemoryLookup.Found : MemoryLookup.Absent;
            Assert.True(lookup == MemoryLookup.OnDisk || lookup == mayBe, $"{context}: memory errs about {name}");
        }

        foreach (var (key, value) in _submitted.Where(row => store.Holds(row.Key, row.Value)))
            Assert.True(expected.GetValueOrDefault(key) == value, $"{context}: the digest of an outdated row of {key} was confirmed");
    }

    private async Task CommitAsync(LsmStore store, int batches)
    {
        var commits = new List<(ulong Sequence, Task<ulong> Task)>();
        for (var i = 0; i < batches; i++)
            commits.Add(HandIn(store));

        foreach (var (sequence, task) in commits)
        {
            Assert.Equal(sequence, await task);
            _acknowledged = sequence;
        }
    }

    private async Task DropRangeAsync(LsmStore store)
    {
        var (from, until) = (KeyName(_random.Next(Keys)), _random.Next(4) == 0 ? "" : KeyName(_random.Next(Keys)));
        var before = _states[_handedIn];
        _beforeChange = (_handedIn, before);
        _states[_handedIn] = before.RemoveRange(before.Keys.Where(key =>
            string.CompareOrdinal(key, from) >= 0 && (until.Length == 0 || string.CompareOrdinal(key, until) < 0)));
        await store.DropRangeAsync(Rows.Bytes(from), Rows.Bytes(until));
        _beforeChange = null;
    }

    /// <summary>Ingests some keys. Commits and flushes may happen between writing the table and adding it.</summary>
    private async Task IngestAsync(LsmStore store)
    {
        using var ingestion = store.TryBeginIngestion([], []);
        if (ingestion is null)
            return;

        var added = new Dictionary<string, string>();
        foreach (var key in Enumerable.Range(0, Keys).Where(_ => _random.Next(3) == 0).Select(KeyName))
        {
            var value = $"ingested {_random.Next()}";
            if (ingestion.Add(Rows.Bytes(key), Rows.Bytes(value)) == IngestionOutcome.Added)
                added.Add(key, value);
        }

        Assert.DoesNotContain(added.Keys, _states[_handedIn].ContainsKey);
        ingestion.Finish();
        if (_random.Next(2) == 0)
            await CommitAsync(store, batches: 1);
        if (_random.Next(4) == 0)
            await store.FlushAsync();

        var before = _states[_handedIn];
        _beforeChange = (_handedIn, before);
        _states[_handedIn] = before.AddRange(added.Where(row => !before.ContainsKey(row.Key)));
        try
        {
            await ingestion.CommitAsync();
        }
        catch (IngestionConflictException)
        {
            _states[_handedIn] = before;
        }

        _beforeChange = null;
    }

    private (ulong Sequence, Task<ulong> Task) HandIn(LsmStore store)
    {
        var batch = new WriteBatch();
        var state = _states[_handedIn];
        for (var rows = _random.Next(1, 5); rows > 0; rows--)
        {
            var key = KeyName(_random.Next(Keys));
            if (_random.Next(4) == 0)
            {
                batch.Delete(key);
                state = state.Remove(key);
            }
            else
            {
                var value = new string((char)_random.Next(256), _random.Next(10) == 0 ? 1_500 : _random.Next(100)) + _random.Next();
                batch.Put(key, value);
                _submitted.Add((key, value));
                state = state.SetItem(key, value);
            }
        }

        _handedIn += (ulong)batch.Count;
        _states[_handedIn] = state;
        return (_handedIn, store.CommitAsync(batch));
    }

    /// <summary>With sharded compaction, the first byte spreads the keys over the shards.</summary>
    private string KeyName(int key) => _options.Sharding is null ? $"key-{key:D2}" : $"{(char)(key * 256 / Keys)}key-{key:D2}";
}
