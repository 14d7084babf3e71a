using System.Buffers;
using System.Text;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Cli.Tests;

/// <summary>Creates backups of a dictionary, which stands in for a cluster.</summary>
internal sealed class TestBackups : IBackupSource
{
    private int _exports;
    private ulong _lastSnapshot;

    public FakeTimeProvider Time { get; init; } = new(new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero));

    public Guid ClusterId { get; } = Guid.NewGuid();

    public Dictionary<string, string> Rows { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>Called before each export, with its first token.</summary>
    public Action<ulong> OnExport { get; set; } = _ => { };

    /// <summary>Changes each response in transit.</summary>
    public Func<byte[], byte[]> Tamper { get; set; } = response => response;

    /// <summary>The cluster's latest restore.</summary>
    public RestoreResponse Restore { get; set; } = new();

    public bool HasTransactions { get; set; }

    /// <summary>The running snapshot; null for none.</summary>
    public ulong? Snapshot { get; set; }

    public int Exports => _exports;

    public static async Task<Dictionary<string, string>> ReadAsync(IBackupTarget target, string? id = null)
    {
        var repository = new BackupRepository(target);
        var chain = await repository.OpenAsync(id ?? (await repository.ListIdsAsync(CancellationToken.None))[^1], CancellationToken.None);
        await chain.VerifyAsync(null, CancellationToken.None);
        var rows = await chain.ReadAsync(0, ulong.MaxValue, CancellationToken.None).SelectMany(entry => entry.Rows).ToListAsync();
        Assert.Equal(chain.Manifest.Keys, rows.Count);
        return rows.ToDictionary(row => Encoding.UTF8.GetString(row.Key.Span), row => Describe(RecordCodec.Decode(row.Record)));

        static string Describe(Record record) => string.Join('|', record.Versions.Select(version =>
            $"{Encoding.UTF8.GetString(version.Value.Span)} {version.ContentType} {(version.DependsOnClock ? "expires" : "")}".TrimEnd()).Order());
    }

    public void Fill(int keys, string value = "value")
    {
        for (var key = 0; key < keys; key++) Rows[$"key-{key}"] = value;
    }

    public async Task<BackupManifest> CreateAsync(IBackupTarget target, bool isFull = false, int? keep = null)
    {
        Time.Advance(TimeSpan.FromSeconds(1));
        var repository = new BackupRepository(target);
        await using var held = await target.LockAsync(CancellationToken.None);
        var cluster = await DescribeAsync(null, CancellationToken.None);
        var first = await BackupPlan.ChooseAsync(repository, cluster, isFull, Time.GetUtcNow(), Warnings.Add, CancellationToken.None);
        var cleanup = new BackupCleanup(this, repository, held, Warnings.Add);
        var (manifest, _) = await new SnapshotBackup(this, Time, Warnings.Add).RunAsync(first, async plan =>
        {
            await cleanup.FreeSpaceAsync(plan, CancellationToken.None);
            return await new BackupRun(this, repository, held, plan, Time).RunAsync(CancellationToken.None);
        }, CancellationToken.None);
        await cleanup.RunAsync(manifest, keep, CancellationToken.None);
        return manifest;
    }

    public Task<ClusterMetadata> DescribeAsync(BackupManifest? backup, CancellationToken cancellation)
    {
        if (backup is not null) RequireSnapshot(backup);
        var ring = new RingDocument
        {
            ClusterId = ClusterId,
            Epoch = 1,
            Members = [],
            Partitions = [],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [],
            Features = HasTransactions ? [NodeFeature.Transactions] : [],
        };
        return Task.FromResult(new ClusterMetadata(Time.GetUtcNow(), RingCodec.Encode(ring), ring, MinimumFencingToken: 1) { Restore = Restore });
    }

    public Task<ReadOnlyMemory<byte>> ExportAsync(BackupManifest backup, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _exports);
        OnExport(first);
        RequireSnapshot(backup);
        var digests = EntryDigest.ReadAll(known.Span).ToDictionary(digest => digest.Token, digest => digest.Digest);
        Assert.InRange(digests.Count, 0, ExportedRange.MaximumKnownDigests);
        Assert.All(digests.Keys, token => Assert.InRange(token, first, last));
        // Like a node, end at a partition boundary.
        var range = new ExportedRange { Last = Math.Min(last, first | (ulong.MaxValue >> 4)) };
        var rows = Rows.Select(row => (Token: Token.Of(Encoding.UTF8.GetBytes(row.Key)).Value, row))
            .Where(row => row.Token >= first && row.Token <= range.Last).ToDictionary(row => row.Token, row => Encode(row.row));
        var output = new ArrayBufferWriter<byte>();
        output.Write(new byte[ExportedRange.Bytes]);
        foreach (var token in rows.Keys.Union(digests.Keys).Where(token => token <= range.Last).Order())
        {
            var digest = BackupEntry.Write(output, token, rows.TryGetValue(token, out var row) ? [row] : [], digests.GetValueOrDefault(token));
            range = range with { Digest = unchecked(range.Digest + digest), KeyBytes = range.KeyBytes + row.Key.Length + row.Record.Length };
        }

        var response = output.WrittenSpan.ToArray();
        (range with { Keys = rows.Count, BytesRead = range.KeyBytes }).WriteTo(response);
        return Task.FromResult<ReadOnlyMemory<byte>>(Tamper(response));
    }

    public Task<RestoreResponse> ReadRestoreAsync(CancellationToken cancellation) => Task.FromResult(Restore);

    public Task RecordAsync(BackupManifest manifest, CancellationToken cancellation) => Task.CompletedTask;

    public Task<ulong?> TryBeginSnapshotAsync(Guid cluster, CancellationToken cancellation) =>
        Task.FromResult(Snapshot is null ? Snapshot = ++_lastSnapshot : null);

    public Task RenewSnapshotAsync(BackupManifest backup, CancellationToken cancellation) => Task.CompletedTask;

    public Task EndSnapshotAsync(BackupManifest backup, CancellationToken cancellation)
    {
        if (Snapshot == backup.SnapshotId) Snapshot = null;
        return Task.CompletedTask;
    }

    private void RequireSnapshot(BackupManifest backup)
    {
        if (HasTransactions && backup.SnapshotId != Snapshot) throw new CliException(ExitCode.Failed, "lost", error: "SnapshotLost");
    }

    private static BackupRow Encode(KeyValuePair<string, string> row) => new(
        Encoding.UTF8.GetBytes(row.Key),
        RecordCodec.Encode(Record.Write(null, VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(new ReplicaId(1), 1), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = new HybridTimestamp(1),
            Value = Encoding.UTF8.GetBytes(row.Value),
        })));
}
