using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Resolves the intents in this node's records that no request is waiting for, and discards obsolete before-images.</summary>
internal sealed class RowSweeper(
    TransactionEnvironment environment, StepSender steps, IntentRecovery recovery, LargeActivity large, TransactionRows rows)
{
    private const int Concurrency = 32;
    private const int SlicesPerGroup = 4;
    private const int PauseMilliseconds = 1_000;
    private const int PauseLimit = 120;
    private const int ImageBytesLimit = 16 * 1024 * 1024;
    private const int ImagesPerRun = 4_096;

    /// <summary>The keys that hold a before-image, with its snapshot.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, ulong> _images = new(KeyComparer.Instance);
    private int _imageBytes;

    /// <summary>Called about once a second, one call at a time.</summary>
    public async Task RunAsync()
    {
        foreach (var group in (await TakeLeftoversAsync().ConfigureAwait(false)).Chunk(SlicesPerGroup * environment.Sizes.SliceKeys))
            await SweepAsync(group).ConfigureAwait(false);
        if (_images.Count == 0) return;

        // The marker is read after the images, so a different snapshot is a later one.
        if (await steps.ReadAsync(TransactionKeys.Snapshot, environment.DefaultDeadline).ConfigureAwait(false) is not { } marker) return;
        var running = TransactionKeys.SnapshotOf(marker.Value);
        var obsolete = _images.Where(image => image.Value != running).Select(image => image.Key).Take(ImagesPerRun).ToList();
        await StepSender.ForEachAsync(obsolete, DiscardImageAsync, Concurrency).ConfigureAwait(false);
    }

    private static int BytesOf(ReadOnlyMemory<byte> key) => 64 + key.Length;

    /// <summary>The intents of a running large transaction are old too. Waiting for them would keep rereading their records.</summary>
    private async Task<IReadOnlyList<ReadOnlyMemory<byte>>> TakeLeftoversAsync()
    {
        for (var pauses = 0; pauses < PauseLimit && rows.UnchangedCount > 0; pauses++)
        {
            if (!await large.IsRunningAsync().ConfigureAwait(false)) break;
            await environment.Cluster.DelayAsync(PauseMilliseconds).ConfigureAwait(false);
        }

        return rows.TakeUnchanged();
    }

    /// <summary>If a sample leads to a recovery, the other keys probably have the same attempt's intents, and need not wait.</summary>
    private async Task SweepAsync(ReadOnlyMemory<byte>[] keys)
    {
        var sampled = Math.Min(keys.Length, Math.Min(Concurrency, environment.Sizes.SliceKeys));
        var before = recovery.Latest;
        await StepSender.ForEachAsync(keys[..sampled], InspectAsync, Concurrency).ConfigureAwait(false);
        if (recovery.Latest is { } found && !ReferenceEquals(found, before))
            await steps.ResolveInSlicesAsync(keys[sampled..], found.Attempt, found.IsCommitted, _ => 0).ConfigureAwait(false);
        await StepSender.ForEachAsync(keys[sampled..], InspectAsync, Concurrency).ConfigureAwait(false);
    }

    /// <summary>Reading a key waits for its intent, which starts a recovery.</summary>
    private async ValueTask InspectAsync(ReadOnlyMemory<byte> key)
    {
        if (environment.Cluster.Ring?.Conflicts.IsStrong(key.Span) != true) return;
        var read = await steps.ReadAsync(key, environment.DefaultDeadline).ConfigureAwait(false);
        if (read is null) rows.Note(key, hasState: true);
        if (_images.Remove(key)) _imageBytes -= BytesOf(key);
        if (read is { ImageSnapshot: not 0 } && _imageBytes < ImageBytesLimit && _images.TryAdd(key, read.ImageSnapshot))
            _imageBytes += BytesOf(key);
    }

    private async ValueTask DiscardImageAsync(ReadOnlyMemory<byte> key)
    {
        _images.Remove(key, out var snapshot);
        _imageBytes -= BytesOf(key);
        var discard = new ResolveIntent(key, default, isCommitted: false) { EndedSnapshot = snapshot };
        if (await steps.SendAsync(discard, environment.DefaultDeadline).ConfigureAwait(false) is not KeyRead)
            rows.Note(key, hasState: true);
    }
}
