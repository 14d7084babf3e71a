using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Two competing backups, which export one key at a time through any node while clients write. Apart from single-key writes, each copy must
/// be a state that the keys had when its snapshot began. Streams are not simulated, so the owners' rows are read directly.
/// </summary>
internal sealed class SimBackup(TransactionRun run)
{
    private const int Attempts = 4;

    /// <summary>The shorter limit lets one backup replace the snapshot of the other.</summary>
    private readonly TimeSpan _idleLimit = TimeSpan.FromMilliseconds(run.Simulation.Chance.OneOf([60, 1_000, 1_000]));

    private Simulation Simulation => run.Simulation;

    public Task RunAsync() => Task.WhenAll(RetryAsync(), RetryAsync());

    private async Task RetryAsync()
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await PauseAsync();
            var began = Simulation.Events.Now;
            if (await StepAsync(run.AnyNode(), snapshots => snapshots.BeginAsync()) is not { } snapshot) continue;
            var copy = await (run.Workload.HasCollections ? CopyCollectionsAsync(snapshot, began) : CopyAsync(snapshot, began));
            if (copy is not null && await StepAsync(run.AnyNode(), snapshots => snapshots.ConfirmAsync(snapshot)) is null) copy = null;
            await StepAsync(run.AnyNode(), async snapshots => await snapshots.TryEndAsync(snapshot) ? snapshot : 0);
            if (copy is null) continue;
            run.Cover("backed up");
            copy.ForEach(run.History.Add);
            return;
        }
    }

    /// <summary>Returns null if a step has failed.</summary>
    private async Task<List<ObservedCall>?> CopyAsync(ulong snapshot, long began)
    {
        var (opened, copy) = (Simulation.Events.Now, new List<long>());
        foreach (var key in run.Keys)
        {
            await PauseAsync();
            if (await CopyKeyAsync(UnicodeText.ToUtf8(key), snapshot) is not { } value) return null;
            copy.Add(TransactionClient.NumberOf(value.Bytes));
        }

        return [new($"backup {string.Join(' ', copy)}", began, opened, values => values.Zip(copy).All(pair => ((pair.First ^ pair.Second) & ~run.SingleKeyBits) == 0))];
    }

    /// <summary>A small collection changes in single-key writes, so each copy must be a state that its key had during the backup.</summary>
    private async Task<List<ObservedCall>?> CopyCollectionsAsync(ulong snapshot, long began)
    {
        var (copy, calls) = (new CollectionCopy(key => CopyKeyAsync(key, snapshot)), new List<ObservedCall>());
        foreach (var (index, key) in run.Keys.Index())
        {
            await PauseAsync();
            List<string>? elements;
            try
            {
                elements = await copy.ReadAsync(key);
            }
            catch (SimulationFault torn)
            {
                // A snapshot that has lost a flag may tear. The history fails only if such a snapshot is confirmed.
                return [new($"torn backup: {torn.Message}", began, Simulation.Events.Now, _ => false)];
            }

            if (elements is null) return null;
            calls.Add(new($"backup {key} {string.Join(' ', elements)}", began, Simulation.Events.Now, values => run.Collections.ElementsOf(values[index]).SequenceEqual(elements)));
        }

        if (copy.HiddenKeys.Count > 0) run.Cover("backed up pages");
        return calls;
    }

    private async Task<StoredValue?> CopyKeyAsync(ReadOnlyMemory<byte> key, ulong snapshot)
    {
        var node = run.AnyNode();
        var value = await ExportAsync(node, key, snapshot);
        return value is null || await StepAsync(node, snapshots => snapshots.RenewAsync(snapshot)) is null ? null : value;
    }

    private async Task<StoredValue?> ExportAsync(SimNode node, ReadOnlyMemory<byte> key, ulong snapshot)
    {
        var (ring, token, rowKey) = (Simulation.Ring, Token.Of(key.Span), RowKey.Of(key.Span));
        var (partition, copies) = (ring.PartitionOf(token), new List<ReplicaCopy>());
        foreach (var member in Simulation.Members)
        {
            await run.DelayAsync(Simulation.Chance.Between(0, 3));
            if (!member.IsUp) continue;
            copies.Add(new ReplicaCopy(member.Id, token, int.MaxValue));
            if (member.Disk.RowOf(rowKey) is { } stored) copies[^1].Add(new ReplicaRow(rowKey, stored.Value));
        }

        // A real export fails without a majority, and is fenced by ring changes.
        if (Simulation.Ring != ring || ring.MajorityOf(partition).Unreachable(owner => copies.Exists(copy => copy.Source == owner)) is not null) return null;
        if (CopyMerge.Merge(ring, partition, copies, token) is not [var merged]) return new(default);
        var rows = new SnapshotRows(ring, snapshot);
        var row = rows.FromMerged(merged);
        if (row.Record.IsEmpty)
        {
            if (await ReadAsync(node, key) is not { } register) return null;
            row = rows.FromRead(row, register);
        }

        if (RecordOutline.Of(row.Record.Span).HasTransactionState) throw new SimulationFault("A backup contains transaction state.");
        var copied = RegisterCodec.Decode(row.Record).Register;
        return new(copied.Value, copied.ContentType);
    }

    private Task PauseAsync() => run.DelayAsync(Simulation.Chance.Between(0, Simulation.Chance.OneOf([20, 150])));

    /// <summary>Returns the snapshot's ID, or null if the step has failed.</summary>
    private async Task<ulong?> StepAsync(SimNode node, Func<BackupSnapshots, Task<ulong>> step)
    {
        var reply = await run.CallAsync(node, async () =>
        {
            try
            {
                var engine = node.Transactions.Engine;
                return new KeyRead(await step(new(engine.Environment, engine.Steps) { IdleLimit = _idleLimit, Lifetime = TimeSpan.FromSeconds(10) }));
            }
            catch (SnapshotException e)
            {
                run.Cover(e.Error);
                return new NotReady(e.Message);
            }
        });
        return (reply as KeyRead)?.Revision;
    }

    private async Task<Register?> ReadAsync(SimNode node, ReadOnlyMemory<byte> key)
    {
        var read = default(Register);
        await run.CallAsync(node, () =>
        {
            var done = new TaskCompletionSource<ClientReply>();
            node.Coordinator.ReadRegister(key, 0, (register, failure) =>
            {
                read = register;
                done.SetResult(failure ?? (ClientReply)new KeyRead(0));
            });
            node.Sweep();
            return done.Task;
        });
        return read;
    }
}
