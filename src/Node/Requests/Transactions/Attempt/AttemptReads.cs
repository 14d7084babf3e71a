using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Loads and validates the keys of one <see cref="CommitAttempt"/>.</summary>
/// <remarks>It takes keys together (<see cref="ReadKeys"/>), and then each unsettled one on its own.</remarks>
internal sealed class AttemptReads(CommitServices services, AttemptSteps steps, ValueMemory memory)
{
    /// <summary>The replicas load a whole row to validate it, so the rows that are being validated may have about this size.</summary>
    private const int ValidationBytes = 2 * 1024 * 1024;

    /// <summary>The names of a large attempt's keys stay in memory.</summary>
    private const int NameBytesLimit = 96 * 1024 * 1024;

    /// <summary>The memory that a value keeps alive in its response, besides its bytes.</summary>
    private const int RecordOverheadBytes = 256;

    /// <summary>One response for all missing keys with the same tag, of which a large attempt can have a million.</summary>
    private HashSet<KeyRead>? _missing;

    /// <summary>True if a loaded key comes from <see cref="AttemptSteps.Previous"/> instead of a read.</summary>
    private bool _hasCarried;

    /// <summary>The number of loaded keys that were read at one instant.</summary>
    private int _snapshotKeys;
    private long _valueBytes;
    private long _nameBytes;

    /// <summary>The values of a large attempt may have been spilled.</summary>
    public Dictionary<ReadOnlyMemory<byte>, KeyRead> Loaded { get; } = new(KeyComparer.Instance);

    /// <summary>True if the attempt has waited for memory in vain. Too little time is left for another.</summary>
    public bool HasWaitedForMemory { get; private set; }

    private TransactionEnvironment Environment => services.Environment;

    /// <summary>One read is consistent by itself, and so is one snapshot.</summary>
    public bool AreConsistent(int usedKeys) => !_hasCarried && (usedKeys <= 1 || Loaded.Count == _snapshotKeys);

    public long BytesOf(ReadOnlyMemory<byte> key) => Loaded.GetValueOrDefault(key)?.Value?.Bytes.Length ?? 0;

    public ValueTask LoadAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot = false)
    {
        if (steps.Large is { } large) return LoadInSlicesAsync(keys, large.Locks);
        if (steps.IsLocking) return StepSender.ForEachAsync(keys, LockAsync);
        return ReadAsync(steps.Previous is { } previous ? Carry(previous, keys) : keys, isSnapshot);
    }

    /// <summary>Checks that the keys without an intent of this attempt are unchanged, and have no other intent.</summary>
    public async ValueTask ValidateAsync(IEnumerable<ReadOnlyMemory<byte>> used)
    {
        await steps.ResolvePreviousAsync().ConfigureAwait(false);
        var unlocked = used.Where(key => !steps.Staged.Contains(key));
        if (steps.Large is null)
        {
            await ValidateSliceAsync([.. unlocked]).ConfigureAwait(false);
            return;
        }

        foreach (var slice in Slices.Paced(Environment, unlocked, BytesOf).TakeWhile(_ => !steps.HasFailed))
        {
            await ValidateSliceAsync(slice).ConfigureAwait(false);
            steps.RecordProgress();
        }
    }

    private static List<ReadOnlyMemory<byte>> Unsettled(IReadOnlyList<ReadOnlyMemory<byte>> keys, KeysRead together) =>
        [.. keys.Where((_, index) => together.Registers[index] is null)];

    private async ValueTask LoadInSlicesAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, LockPlan locks)
    {
        var unloaded = keys.Where(key => !Loaded.ContainsKey(key));
        foreach (var slice in Slices.Paced(Environment, unloaded, _ => 0).TakeWhile(_ => !steps.HasFailed))
        {
            await ReadAsync(slice.FindAll(key => !MustLock(key)), isSnapshot: false).ConfigureAwait(false);
            // The reads may have added keys to the plan. No body has seen their values yet.
            await StepSender.ForEachAsync(slice.FindAll(MustLock), LockAsync).ConfigureAwait(false);
            steps.RecordProgress();
        }

        bool MustLock(ReadOnlyMemory<byte> key) => steps.IsLocking && locks.Includes(key);
    }

    private async ValueTask ReadAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot)
    {
        if (await steps.TryReadTogetherAsync(keys, isSnapshot).ConfigureAwait(false) is { } together)
        {
            Invariant.Assert(!isSnapshot || Loaded.Count == 0);
            for (var index = 0; index < keys.Count && !steps.HasFailed; index++)
            {
                if (together.Registers[index] is { } register)
                    Keep(keys[index], RegisterIntents.Read(register, together.Now, omitsValue: false));
            }

            if (isSnapshot) _snapshotKeys = Loaded.Count;
            keys = Unsettled(keys, together);
            if (together.OmittedBytes > 0 && steps is { HasFailed: false, Large: null })
                await ReserveAsync(together.OmittedBytes).ConfigureAwait(false);
        }

        await StepSender.ForEachAsync(keys, ReadAloneAsync).ConfigureAwait(false);
    }

    private async ValueTask ReserveAsync(long bytes)
    {
        // The attempts that hold the memory may be waiting for intents.
        await steps.ResolvePreviousAsync().ConfigureAwait(false);
        Invariant.Assert(steps.Staged.Count == 0);
        if (await memory.TryReserveAsync(Math.Min(bytes, steps.Limits.ReadBytes), steps.Deadline).ConfigureAwait(false)) return;
        HasWaitedForMemory = true;
        steps.Fail(ValueMemory.Scarce);
    }

    /// <summary>Loads the keys that the previous commit has used, and returns the others.</summary>
    private List<ReadOnlyMemory<byte>> Carry(UnresolvedCommit previous, IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        List<ReadOnlyMemory<byte>> others = [];
        var now = Environment.WallTime;
        foreach (var key in keys)
        {
            if (previous.State.Find(key, now) is { } read)
            {
                Keep(key, read);
                _hasCarried = true;
            }
            else
            {
                others.Add(key);
            }
        }

        return others;
    }

    private ValueTask ReadAloneAsync(ReadOnlyMemory<byte> key) =>
        steps.HasFailed || Loaded.ContainsKey(key) ? default : SendAsync(new ReadKey(key));

    private ValueTask LockAsync(ReadOnlyMemory<byte> key) =>
        steps.HasFailed || steps.Staged.Contains(key) ? default : SendAsync(steps.LockOf(key));

    private async ValueTask SendAsync(ClientRequest step)
    {
        if (await steps.SendAsync(step).ConfigureAwait(false) is { } read && !steps.HasFailed) Keep(step.Key, read);
    }

    private void Keep(ReadOnlyMemory<byte> key, KeyRead read)
    {
        var valueBytes = read.Value?.Bytes.Length ?? 0;
        _valueBytes += valueBytes;
        if (steps.Large is { } large) read = Compact(key, read, large);
        else if (!memory.TryHold(key.Length + valueBytes)) steps.Fail(ValueMemory.Scarce);
        Loaded[key] = read;

        // The wrong guesses of an ordinary attempt are bounded by its number of runs.
        var size = new TransactionSize { ReadBytes = _valueBytes, UsedKeys = steps.Large is null ? 0 : Loaded.Count };
        steps.Fail(size.ExcessOver(steps.Limits));
    }

    private KeyRead Compact(ReadOnlyMemory<byte> key, KeyRead read, LargeWorkspace large)
    {
        _nameBytes += key.Length;
        if (_nameBytes > NameBytesLimit)
            steps.Fail(TransactionSize.Refusal("transaction-reads", $"uses keys whose names exceed {NameBytesLimit >> 20} MiB"));
        if (read.Value is not { } value)
        {
            _missing ??= [];
            if (_missing.TryGetValue(read, out var shared)) return shared;
            _missing.Add(read);
            return read;
        }

        large.Locks.Consider(key, value);
        var isResident = _valueBytes + ((long)Loaded.Count * RecordOverheadBytes) <= Environment.Sizes.ResidentBytes;
        return isResident ? read : read with { Value = large.SpillRead(value) };
    }

    private async ValueTask ValidateSliceAsync(List<ReadOnlyMemory<byte>> keys)
    {
        var largestBytes = 0L;
        var totalBytes = 0L;
        foreach (var key in keys)
        {
            var bytes = BytesOf(key);
            largestBytes = Math.Max(largestBytes, bytes);
            totalBytes += bytes;
        }

        // A vector is not worth its cost if it would omit most of the records.
        var fitsVector = totalBytes <= 2 * RegisterVectorQuery.RecordBytesFor(keys.Count);
        if (fitsVector && await steps.TryReadTogetherAsync(keys).ConfigureAwait(false) is { } together)
        {
            for (var index = 0; index < keys.Count; index++)
            {
                if (together.Registers[index] is { } register) Compare(keys[index], register.Tag);
            }

            keys = Unsettled(keys, together);
        }

        var limit = (int)Math.Clamp(ValidationBytes / (largestBytes + 1), 2, StepSender.KeysInFlight);
        await StepSender.ForEachAsync(keys, ValidateAloneAsync, limit).ConfigureAwait(false);
    }

    private async ValueTask ValidateAloneAsync(ReadOnlyMemory<byte> key)
    {
        if (await steps.SendAsync(new ReadKey(key) { IsValidation = true }).ConfigureAwait(false) is { } read) Compare(key, read.Tag);
    }

    private void Compare(ReadOnlyMemory<byte> key, ulong currentTag)
    {
        if (currentTag != Loaded[key].Tag) steps.FailOnConflict(key);
    }
}
