using System.CommandLine;
using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

/// <summary>Two one-node clusters, which take turns as the lost cluster and its replacement. Keys under <c>s/</c> are strong.</summary>
public sealed class BackupClusters : IAsyncLifetime
{
    internal InProcessCluster[] All { get; private set; } = [];

    public async Task InitializeAsync() => All = await Task.WhenAll(
        Enumerable.Range(0, 2).Select(_ => InProcessCluster.StartAsync(1, """cluster.consistency.strong = ["s/"]""")));

    public Task DisposeAsync() => Task.WhenAll(All.Select(cluster => cluster.DisposeAsync().AsTask()));
}

/// <summary>Runs the backup commands on one directory, with injected faults. A restore sends three keys per chunk.</summary>
internal sealed class BackupOperator(BackupClusters clusters, BackupBug bug = BackupBug.None) : IDisposable
{
    private const int ChunkEntries = 3;

    private readonly TemporaryFolder _folder = new();
    private readonly TemporaryFolder _keys = new();
    private readonly Dictionary<string, byte[]> _originals = [];
    private int _current;

    public InProcessCluster Cluster => clusters.All[_current];

    /// <summary>The digit of which the encryption key consists; null for no key.</summary>
    public char? Key { get; set; }

    /// <summary>At most this many keys were sent again in the last restore, for example because an automatic purge interfered.</summary>
    public int RetriedKeys { get; private set; }

    /// <summary>The names of the target's files, in order.</summary>
    public List<string> Files =>
    [
        .. Directory.EnumerateFiles(_folder.Path, "*", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(_folder.Path, file).Replace('\\', '/')).Order(StringComparer.Ordinal),
    ];

    public void Dispose()
    {
        _folder.Dispose();
        _keys.Dispose();
    }

    /// <summary>Continues with an empty cluster that has another ID than the current one.</summary>
    public async Task ReplaceClusterAsync()
    {
        _current = 1 - _current;
        await Cluster.JsonAsync("backup", "restore", "--abort");
        await Task.WhenAll((await Cluster.RowsAsync()).Keys.Select(key => Cluster.SendAsync<Deleted>(new Delete(key))));
    }

    /// <param name="name">The file.</param>
    /// <param name="change">Returns the new content, or null to delete the file.</param>
    public void Damage(string name, Func<byte[], byte[]?> change)
    {
        var content = File.ReadAllBytes(_folder[name]);
        if (name.StartsWith("data/", StringComparison.Ordinal)) _originals.TryAdd(name, content);
        if (change(content) is { } damaged) File.WriteAllBytes(_folder[name], damaged);
        else File.Delete(_folder[name]);
    }

    public Task<CliRun> CreateAsync(Fault io, params string[] options) => RunAsync(
        target => new FaultyTarget(target, io) { Originals = bug == BackupBug.TrustsFiles ? _originals : [] },
        ["create", _folder.Path, "--server", Cluster.Address, .. options]);

    public async Task<CliRun> RestoreAsync(Fault io, Fault requests, params string[] options)
    {
        await using var proxy = new RestoreProxy(Cluster.Address, requests) { Bug = bug };
        if (bug == BackupBug.IgnoresTime && options is ["--at", _, .. var others]) options = others;
        var run = await RunAsync(
            target => new FaultyTarget(target, io) { ListsOnlyLast = bug == BackupBug.TakesLatest },
            ["restore", _folder.Path, "--server", await proxy.StartAsync(), .. options]);
        RetriedKeys = proxy.Retried * ChunkEntries;
        return run;
    }

    /// <summary>Runs <c>list</c> or <c>verify</c>, and returns the backups, oldest first.</summary>
    public async Task<List<ListedBackup>> InspectAsync(string command)
    {
        var run = await RunAsync(target => target, [command, _folder.Path]);
        if (run.Error.Contains("contains no backups", StringComparison.Ordinal)) return [];
        return
        [
            .. run.Json.GetProperty("backups").EnumerateArray().Select(backup => new ListedBackup(
                backup.GetProperty("id").GetString()!,
                backup.TryGetProperty("clusterId", out var cluster) ? cluster.GetString() : null,
                backup.TryGetProperty("parentId", out var parent) ? parent.GetString() : null,
                IsIntact: !backup.TryGetProperty("problem", out _),
                IsPartial: backup.TryGetProperty("partialReason", out _),
                backup.TryGetProperty("completedAt", out var time) ? time.GetDateTime() : null)),
        ];
    }

    /// <summary>The text of the finding about an unfinished restore; null if the status has none.</summary>
    public async Task<string?> UnfinishedRestoreAsync() => (await Cluster.JsonAsync("status")).GetProperty("allFindings").EnumerateArray()
        .Where(finding => finding.GetProperty("kind").GetString() == "restore-unfinished")
        .Select(finding => finding.GetProperty("what").GetString())
        .SingleOrDefault();

    private async Task<CliRun> RunAsync(Func<IBackupTarget, IBackupTarget> wrap, string[] words)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = output, Error = error, Stop = stop };
        var environment = new BackupEnvironment(location => wrap(BackupEnvironment.Of(terminal).OpenTarget(location)))
        {
            ChunkEntries = ChunkEntries,
        };
        string[] args = ["backup", .. words, "--json", .. Key is { } digit ? ["--key-file", _keys.Write("key", new string(digit, 64))] : Array.Empty<string>()];
        var parsed = CommandLineReader.Read(new RootCommand { BackupCommand.Create(terminal, environment) }, args);
        ExitCode exitCode;
        try
        {
            var invocation = new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
            exitCode = (ExitCode)await parsed.InvokeAsync(invocation);
        }
        catch (CliException e)
        {
            exitCode = ErrorReport.Write(e, new CommandText(terminal.Program, parsed), args, isJson: true, terminal);
        }

        return new CliRun(exitCode, output.ToArray(), error.ToString());
    }
}

/// <summary>A backup as <c>list</c> or <c>verify</c> shows it.</summary>
internal sealed record ListedBackup(string Id, string? ClusterId, string? ParentId, bool IsIntact, bool IsPartial, DateTime? CompletedAt);
