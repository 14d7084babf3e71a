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
    private int _rowsRead;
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

    /// <summary>The backups that are listed as running.</summary>
    public HashSet<long> Holds { get; } = [];

    /// <summary>The running snapshot; null for none.</summary>
    public ulong? Snapshot { get; set; }

    /// <summary>When the node started.</summary>
    public DateTimeOffset StartedAt { get; set; } = DateTimeOffset.UnixEpoch;

    /// <summary>Returns the nodes that may hold the only copies of a write, for a request's first token.</summary>
    public Func<ulong, string[]> UnreadableNodes { get; set; } = _ => [];

    public BackupKey? Key { get; set; }

    public int Exports => _exports;

    /// <summary>The number of rows that the latest backup had no hash for.</summary>
    public int RowsRead => _rowsRead;

    public static async Task<Dictionary<string, string>> ReadAsync(IBackupTarget target, string? id = null, BackupKey? key = null)
    {
        var repository = new BackupRepository(target, key);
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
        _rowsRead = 0;
        var repository = new BackupRepository(target, Key);
        await using var held = await target.LockAsync(CancellationToken.None);
        var cluster = await DescribeAsync(null, CancellationToken.None);
        var first = await BackupPlan.ChooseAsync(repository, cluster, isFull, keep, scrubBytes: null, Time.GetUtcNow(), Warnings.Add, CancellationToken.None);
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
        return Task.FromResult(new ClusterMetadata(Time.GetUtcNow(), RingCodec.Encode(ring), ring, MinimumFencingToken: 1)
        {
            Restore = Restore,
            Uptime = Time.GetUtcNow() - StartedAt,
        });
    }

    public Task<ReadOnlyMemory<byte>> ExportChangesAsync(BackupManifest backup, ulong first, ulong last, ReadOnlyMemory<byte> known, CancellationToken cancellation)
    {
        Assert.InRange(known.Length, 0, ExportedRange.MaximumKnownBytes);
        return Task.FromResult(Export(backup, first, last, TokenState.ReadAll(known.Span)));
    }

    public Task<ReadOnlyMemory<byte>> ExportHashesAsync(BackupManifest backup, ulong first, ulong last, int nodes, CancellationToken cancellation) =>
        throw new NotSupportedException("No test has enough keys in one range to compare hashes.");

    public Task<ReadOnlyMemory<byte>> ExportPartialAsync(BackupManifest backup, TokenSpan range, ReadOnlyMemory<byte> known, bool isUnconfirmed, CancellationToken cancellation)
    {
        var gap = new ExportGap((int)(range.First >> 60), [.. UnreadableNodes(range.First)], LacksOwners: false);
        var changes = Export(backup, range.First, range.Last, TokenState.ReadAll(known.Span), isPartial: true);
        return Task.FromResult<ReadOnlyMemory<byte>>((byte[])[.. gap.Encode(), .. changes.Span]);
    }

    public Task<RestoreResponse> ReadRestoreAsync(CancellationToken cancellation) => Task.FromResult(Restore);

    public Task RecordAsync(BackupManifest manifest, CancellationToken cancellation) => Task.CompletedTask;

    public Task<ulong?> TryBeginSnapshotAsync(Guid cluster, CancellationToken cancellation) =>
        Task.FromResult(Snapshot is null ? Snapshot = ++_lastSnapshot : null);

    public Task RenewSnapshotAsync(BackupManifest backup, CancellationToken cancellation) => Task.CompletedTask;

    public Task<bool?> HoldAsync(BackupManifest backup, bool isRenewal, CancellationToken cancellation)
    {
        if (!isRenewal) Holds.Add(backup.HoldId);
        return Task.FromResult<bool?>(Holds.Contains(backup.HoldId));
    }

    public Task ReleaseAsync(BackupManifest backup, CancellationToken cancellation)
    {
        Holds.Remove(backup.HoldId);
        return Task.CompletedTask;
    }

    public Task EndSnapshotAsync(BackupManifest backup, CancellationToken cancellation)
    {
        if (Snapshot == backup.SnapshotId) Snapshot = null;
        return Task.CompletedTask;
    }

    private ReadOnlyMemory<byte> Export(BackupManifest backup, ulong first, ulong last, TokenState[] states, bool isPartial = false)
    {
        if (!isPartial && UnreadableNodes(first).Length > 0) throw new CliException(ExitCode.Unavailable, "down", error: "BackupIncomplete");
        Interlocked.Increment(ref _exports);
        OnExport(first);
        RequireSnapshot(backup);
        var known = states.ToDictionary(state => state.Token);
        Assert.All(known.Keys, token => Assert.InRange(token, first, last));
        // Like a node, end at a partition boundary.
        var range = new ExportedRange { Last = Math.Min(last, first | (ulong.MaxValue >> 4)) };
        var rows = Rows.Select(row => (Token: Token.Of(Encoding.UTF8.GetBytes(row.Key)).Value, row))
            .Where(row => row.Token >= first && row.Token <= range.Last).ToDictionary(row => row.Token, row => Encode(row.row));
        var (output, changed) = (new ArrayBufferWriter<byte>(), new List<TokenState>());
        output.Write(new byte[ExportedRange.Bytes]);
        foreach (var token in rows.Keys.Union(known.Keys).Where(token => token <= range.Last).Order())
        {
            var before = known.GetValueOrDefault(token);
            var digest = BackupEntry.Write(output, token, rows.TryGetValue(token, out var row) ? [row] : [], before.Digest);
            var state = new TokenState(token, digest, Hash: digest, Keys: digest == 0 ? 0u : 1u, (uint)(row.Key.Length + row.Record.Length));
            if (state != before) changed.Add(state);
            if (state.Hash != before.Hash) Interlocked.Increment(ref _rowsRead);
            range = range with { Digest = unchecked(range.Digest + digest), KeyBytes = range.KeyBytes + state.KeyBytes };
        }

        TokenState.WriteTrailer(output, changed);
        var response = output.WrittenSpan.ToArray();
        (range with { Keys = rows.Count, BytesRead = range.KeyBytes }).WriteTo(response);
        return Tamper(response);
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
