using System.Collections.Concurrent;

namespace AkkaKv.Cli.Tests;

/// <summary>An object store in memory, with injected failures.</summary>
internal sealed class MemoryTarget(TimeProvider time) : IBackupTarget
{
    private readonly ConcurrentDictionary<string, DateTimeOffset> _modified = new();
    private int _changes;

    public string Location => "memory";

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    public bool IsObjectStore { get; init; }

    /// <summary>The objects that cannot be read.</summary>
    public HashSet<string> Archived { get; } = [];

    /// <summary>False for archive tiers that a listing does not show.</summary>
    public bool ListsArchived { get; set; } = true;

    public ConcurrentQueue<string> Reads { get; } = new();

    /// <summary>The number of writes and deletions so far.</summary>
    public int Changes => _changes;

    /// <summary>All changes from this one on fail, as if the process had been killed.</summary>
    public int FailsFrom { get; set; } = int.MaxValue;

    public Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<StoredObject>>([.. Objects.Where(stored => stored.Key.StartsWith(folder + "/", StringComparison.Ordinal))
            .Select(stored => new StoredObject(stored.Key, stored.Value.Length, _modified.GetValueOrDefault(stored.Key))
            {
                IsArchived = ListsArchived && Archived.Contains(stored.Key),
            })]);

    public Task<byte[]?> ReadAsync(string name, int limitBytes, CancellationToken cancellation)
    {
        Reads.Enqueue(name);
        if (Archived.Contains(name) && Objects.ContainsKey(name)) throw new ArchivedObjectException(name);
        return Objects.GetValueOrDefault(name) is var content && content?.Length > limitBytes
            ? throw new InvalidDataException("it is too large")
            : Task.FromResult(content);
    }

    public Task WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        ChangeAsync(() => (_modified[name], Objects[name]) = (time.GetUtcNow(), content.ToArray()));

    public Task DeleteAsync(string name, CancellationToken cancellation) => ChangeAsync(() => Objects.TryRemove(name, out _));

    public Task<IBackupLock> LockAsync(CancellationToken cancellation) => LeaseLock.AcquireAsync(this, time, cancellation);

    public void Dispose()
    {
    }

    private Task ChangeAsync(Action change)
    {
        if (Interlocked.Increment(ref _changes) > FailsFrom)
            return Task.FromException(new CliException(ExitCode.Failed, "The target failed.", error: "TargetFailed"));
        change();
        return Task.CompletedTask;
    }
}
