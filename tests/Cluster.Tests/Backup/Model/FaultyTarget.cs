namespace AkkaKv.Cli.Tests;

/// <summary>Injects a fault into one command's use of a target.</summary>
internal sealed class FaultyTarget(IBackupTarget inner, Fault fault) : IBackupTarget
{
    /// <summary>Contents that reads return instead of the stored ones (<see cref="BackupBug.TrustsFiles"/>).</summary>
    public IReadOnlyDictionary<string, byte[]> Originals { get; init; } = new Dictionary<string, byte[]>();

    /// <summary>True to list only the last name of a folder (<see cref="BackupBug.TakesLatest"/>).</summary>
    public bool ListsOnlyLast { get; init; }

    public string Location => inner.Location;

    public async Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation)
    {
        IReadOnlyList<StoredObject> listed = [];
        await RunAsync(async () => listed = await inner.ListAsync(folder, cancellation));
        return ListsOnlyLast ? [.. listed.OrderBy(file => file.Name, StringComparer.Ordinal).TakeLast(1)] : listed;
    }

    public async Task<byte[]?> ReadAsync(string name, int limitBytes, CancellationToken cancellation)
    {
        var content = Originals.GetValueOrDefault(name);
        await RunAsync(async () => content ??= await inner.ReadAsync(name, limitBytes, cancellation));
        return content;
    }

    public Task WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        RunAsync(() => inner.WriteAsync(name, content, cancellation));

    public Task DeleteAsync(string name, CancellationToken cancellation) => RunAsync(() => inner.DeleteAsync(name, cancellation));

    public Task<IBackupLock> LockAsync(CancellationToken cancellation) => inner.LockAsync(cancellation);

    public void Dispose() => inner.Dispose();

    private async Task RunAsync(Func<Task> operation)
    {
        var (runs, fails) = fault.Next();
        if (runs) await operation();
        if (fails) throw new CliException(ExitCode.Failed, "Injected I/O error.", error: "TargetFailed");
    }
}
