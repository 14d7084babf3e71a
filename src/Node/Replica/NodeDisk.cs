using System.Collections.Immutable;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The node's on-disk state: the data directory, its stores, their hints and Merkle trees, and the ranges known to be lost. It outlives the
/// node's actor systems.
/// </summary>
internal sealed class NodeDisk : IAsyncDisposable
{
    /// <summary>Delays compaction after the stores open, to leave disk bandwidth for startup and hinted handoff.</summary>
    private static readonly TimeSpan CompactionDelay = TimeSpan.FromSeconds(10);

    private readonly NodeSettings _settings;
    private readonly DiskSpace _space;
    private readonly UnverifiedProgress? _unverified;
    private KeyIndexWorker? _keyIndexWorker;

    private NodeDisk(
        NodeSettings settings, DataDirectory directory, RingDocument? ring, ImmutableArray<IStorageEngine> stores, IFileSystem files,
        MemberSpace members, TimeProvider time)
    {
        _settings = settings;
        _space = new DiskSpace(files, settings.DataDirectory);
        Directory = directory;
        Stores = stores;
        AppliedRing = new AppliedRing(stores.Length);
        Ring = new RingStorage(files, directory, ring, AppliedRing);
        Lost = [.. stores.Select((_, index) => new LostRanges(files, directory.StorePath(index)))];
        if (directory.IsRestart)
        {
            var path = directory.PathOf(UnverifiedProgress.FileName);
            _unverified = new UnverifiedProgress(files, path, directory.Starts, SyncedProgress) { Writer = Metadata };
        }

        Identity = new IdentityCheck(time, isNeeded: directory.IsRestart, settings.Disks.ConfirmWithin, _unverified);
        Gate = new ReplicaGate(Identity, Lost) { MetadataFailure = () => MetadataFailure, Space = members };
        foreach (var store in stores) Hints.Load(store);
    }

    /// <summary>The data directory: replica id, ring, votes and dot epochs.</summary>
    public DataDirectory Directory { get; }

    /// <summary>Writes the directory's small files on behalf of the event loops.</summary>
    public MetadataWriter Metadata { get; } = new();

    /// <summary>The stores. Their count is a power of two, and the low bits of a key's token select its store.</summary>
    public ImmutableArray<IStorageEngine> Stores { get; }

    /// <summary>The leaves of each store's Merkle tree; empty if <c>akkakv.repair.enabled</c> is off.</summary>
    public ImmutableArray<LeafTable> Leaves { get; private init; } = [];

    /// <summary>The last change of each leaf since the node started; null if the node does not keep them.</summary>
    public LastChanges? LastChanges { get; private init; }

    /// <summary>The key index of each store.</summary>
    public ImmutableArray<KeyIndex> KeyIndexes { get; private set; } = [];

    /// <summary>The log of the changes to watched keys and feeds.</summary>
    public ChangeLog Changes { get; private set; } = null!;

    /// <summary>How the node's memory is divided.</summary>
    public required MemoryBudget Memory { get; init; }

    public required DiskReserve Reserve { get; init; }

    /// <summary>The cache that all stores share.</summary>
    public required StorageCache Cache { get; init; }

    /// <summary>The hints that this node holds for other nodes.</summary>
    public HintIndex Hints { get; } = new();

    public TransactionRows TransactionRows { get; } = new();

    /// <summary>Stores the ring.</summary>
    public RingStorage Ring { get; }

    /// <summary>The ring epoch that every store has reached.</summary>
    public AppliedRing AppliedRing { get; }

    /// <summary>Each store's lost ranges, which must still be fetched from other replicas.</summary>
    public ImmutableArray<LostRanges> Lost { get; }

    /// <summary>Counts the keys that an earlier release stored under the reserved prefix.</summary>
    public ReservedPrefixKeys ReservedPrefixKeys { get; } = new();

    /// <summary>The progress of fetching lost rows.</summary>
    public RebuildProgress Rebuild { get; } = new();

    /// <summary>Tracks whether peers have confirmed that this disk is current, not a backup or a copy.</summary>
    public IdentityCheck Identity { get; }

    /// <summary>Rejects requests that the replica cannot serve correctly because its disk is unconfirmed or the rows are lost.</summary>
    public ReplicaGate Gate { get; }

    /// <summary>A random ID for this process. Peers use it to detect two processes running on copies of the same disk.</summary>
    public ulong Process { get; } = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>Each store's synced sequence number. Peers record it to detect this node returning with an older disk.</summary>
    public ImmutableArray<StoreProgress> Progress => _unverified?.ToReport(SyncedProgress) ?? SyncedProgress;

    private ImmutableArray<StoreProgress> SyncedProgress =>
        [.. Stores.Select((store, index) => new StoreProgress(Directory.StoreIds[index], store.SyncedSequence))];

    /// <summary>
    /// Why the ring or the purge numbers on disk are behind the cluster's, as a clause; null if they are not. The node is then read-only,
    /// even if its commit logs still have preallocated space.
    /// </summary>
    public string? MetadataFailure => Ring.Failure ?? Directory.Purges.Failure;

    /// <summary>True while the stores read the indexes and filters of their tables after a start. Lookups are slow until then.</summary>
    public bool IsLoadingTables => Stores.Any(store => store.Statistics.Cache.UncheckedTables > 0);

    /// <summary>Returns the fraction of the time that clients leave for building the key indexes.</summary>
    public Func<double> KeyIndexBuildShare { get; set; } = () => 0;

    /// <summary>False if the node is read-only.</summary>
    public bool AcceptsWrites => MetadataFailure is null && Stores.All(store => store.State.AcceptsCommits);

    /// <summary>
    /// The free space required to resume writes after the disk was full: twice the total memtable size. With less, the disk would soon fill
    /// up again.
    /// </summary>
    public long NeededBytes => 2L * Memory.MemtableBytes * Stores.Length;

    /// <summary>Why this node is read-only and how to fix it, as a clause; null if it accepts writes.</summary>
    public string? WhyReadOnly => Stores.FirstOrDefault(store => !store.State.AcceptsCommits) is { } store
        ? StoreOutage.Describe(store.State, _settings.DataDirectory, NeededBytes)
        : MetadataFailure is { } failure ? $"{failure}. It will accept writes again when it can write to {_settings.DataDirectory}"
        : null;

    /// <summary>Opens the stores of a data directory.</summary>
    /// <param name="node">The node's settings, clocks and ring.</param>
    /// <param name="directory">The directory, which this object closes.</param>
    /// <param name="ring">The ring stored in the directory; null for none.</param>
    /// <param name="files">The file system.</param>
    /// <exception cref="StorageException">A store cannot be opened. Stores that were already open have been closed.</exception>
    public static NodeDisk Open(NodeContext node, DataDirectory directory, RingDocument? ring, IFileSystem files)
    {
        var settings = node.Settings;
        var time = node.Time;
        var leaves = new LeafTable[settings.Repair.IsEnabled ? directory.Stores : 0];
        var diskBytes = DiskSpace.Of(settings.DataDirectory) is { Size: > 0 } volume ? volume.Size : long.MaxValue;
        var fileBytes = DiskReserve.FileBytesOf(diskBytes, directory.Stores);
        var budget = new MemoryBudget(settings, directory.Stores, fileBytes);
        var cache = budget.CreateCache(Descriptors.OfThisProcess().Limit);
        var members = new MemberSpace(directory.ReplicaId);
        var reserve = new DiskReserve(Math.Max(budget.MemtableBytes, fileBytes), directory.Stores, settings.Disks.ReserveBytes, members)
        {
            Volume = () => DiskSpace.Of(settings.DataDirectory),
        };
        var options = new StorageOptions
        {
            MemtableLimitBytes = budget.MemtableBytes,
            TableTargetBytes = fileBytes,
            ImmutableMemtableLimit = budget.MemtablesPerStore - 1,
            BlockBytes = settings.BlockBytes,
            MetadataTargetBytes = settings.GrowsBlocks ? budget.MetadataTargetBytes / directory.Stores : null,
            Cache = cache,
            LastLevelCompression = settings.LastLevelCompression,
            ZstdLevel = settings.ZstdLevel,
            Sharding = new ShardingOptions { Partitions = ring?.Partitions.Length ?? settings.Cluster.Partitions },
            LevelZeroTables = 8,
            SlowdownTables = 20,
            StopTables = 32,
            CompactionDelay = CompactionDelay,
            IsPaced = true,
            StaggerSeed = (int)(directory.ReplicaId.Value + directory.Starts),
            CompactionFilter = new ExpiryFilter(node.Clocks, node.Meters),
            RowClassifier = new RecordClassifier(node.Clocks),
            RowDigester = StoredDigests.Of,
            FreeSpace = reserve,
        };
        var stores = new List<IStorageEngine>();
        var keyIndexes = new KeyIndex?[directory.Stores];
        var servedRing = ring is null || UpgradeHold.Applies(ring) ? null : ring;
        try
        {
            for (var index = 0; index < directory.Stores; index++)
            {
                var storeIndex = index;
                stores.Add(OpenStore(directory, index, ring, () =>
                {
                    // OpenStore may call this a second time for a new, empty store, which needs its own leaf table and key index.
                    var path = directory.StorePath(storeIndex);
                    if (leaves.Length > 0) leaves[storeIndex] = new LeafTable(files, path, new LeafShape(settings.Repair.LeafBits));
                    var keyOptions = LsmKeyIndexStore.OptionsFrom(options, path, budget.KeyIndexMemtableBytes);
                    var entries = new LsmKeyIndexStore(files, LsmKeyIndexStore.DirectoryOf(path), keyOptions, time);
                    keyIndexes[storeIndex]?.Dispose();
                    var keys = keyIndexes[storeIndex] = new KeyIndex(entries, directory.StoreIds[storeIndex])
                    {
                        VerifiedTime = () => node.Clocks.VerifiedMilliseconds,
                        StoresExpiry = () => servedRing is not null || node.Ring is not null,
                    };
                    keys.Declare(ring is null ? [] : ExpiryIndex.WithDeclared(ring));
                    var notes = new StoreNotes(leaves.ElementAtOrDefault(storeIndex), keys);
                    return LsmStore.Open(path, options with { NoteKeeper = notes }, files, time);
                }));
            }

            reserve.TableBytes = () => stores.Sum(store => store.Statistics.Tables.BytesPerLevel.Sum());
            reserve.Measure();
            var disk = new NodeDisk(settings, directory, ring, [.. stores], files, members, time)
            {
                Memory = budget,
                Reserve = reserve,
                Cache = cache,
                Leaves = [.. leaves],
                LastChanges = budget.KeepsLastChanges ? new LastChanges(leaves[0].Shape) : null,
            };
            disk.OpenChangeLog(servedRing, time);
            disk.StartKeyIndexes([.. keyIndexes.OfType<KeyIndex>()]);
            return disk;
        }
        catch
        {
            foreach (var store in stores) store.DisposeAsync().AsTask().GetAwaiter().GetResult();
            foreach (var keys in keyIndexes) keys?.Dispose();
            throw;
        }
    }

    /// <summary>Tests for free space by writing and syncing a file of <see cref="NeededBytes"/>.</summary>
    public bool HasSpaceAgain() => _space.HasCapacityFor(NeededBytes);

    /// <summary>
    /// Flushes the writes submitted by a terminated actor system, then raises the dot epochs so that the dots of any writes it lost are
    /// never reused.
    /// </summary>
    public async Task RestartAsync()
    {
        foreach (var store in Stores)
        {
            try
            {
                // The flush is queued behind all in-flight commits, so it completes after them.
                await store.FlushAsync().ConfigureAwait(false);
            }
            catch (StorageException)
            {
                // The store no longer accepts writes. The next writer gets the same exception and handles it.
            }
        }

        Changes.PublishAll();
        Directory.Epochs.RaiseAll();
    }

    /// <summary>
    /// Closes the stores. Records a clean shutdown if all were still writable, which means that every accepted write is durable.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (await CloseStoresAsync().ConfigureAwait(false)) Directory.MarkCleanlyStopped();
        }
        catch (IOException)
        {
            // The next start treats the shutdown as unclean, which is always safe.
        }
        finally
        {
            Directory.Dispose();
        }
    }

    /// <summary>Closes the stores and their key indexes. Returns true if all stores were still writable.</summary>
    public async Task<bool> CloseStoresAsync()
    {
        await Metadata.CloseAsync().ConfigureAwait(false);
        var isClean = true;
        foreach (var store in Stores)
        {
            isClean &= store.State.AcceptsCommits;
            await store.DisposeAsync().ConfigureAwait(false);
        }

        _keyIndexWorker?.Dispose();
        // The next start then needs no notes from the commit log.
        foreach (var leaves in isClean ? Leaves : []) leaves.Keep();
        foreach (var leaves in Leaves) leaves.Close();
        return isClean;
    }

    private void OpenChangeLog(RingDocument? ring, TimeProvider time)
    {
        var storesHash = XxHash3.HashToUInt64(MemoryMarshal.AsBytes(Directory.StoreIds.ToArray().AsSpan()));
        var environment = new ChangeLogEnvironment(
            Directory.ReplicaId, _settings.Watch, time, new ChangeStore(Stores), Directory.Starts, storesHash)
        {
            RunInBackground = work => Task.Run(work),
        };
        Changes = new ChangeLog(environment, ring is null ? null : new Ring(ring));
    }

    private void StartKeyIndexes(ImmutableArray<KeyIndex> indexes)
    {
        KeyIndexes = indexes;
        foreach (var index in indexes) index.IsWatched = Changes.IsWatched;
        foreach (var (index, store) in indexes.Zip(Stores)) index.Start(store.TakeSnapshot);
        _keyIndexWorker = new KeyIndexWorker(indexes, () => Gate.Ring() is { IsMoving: true }, () => KeyIndexBuildShare());
    }

    /// <summary>
    /// Opens a store. If it is corrupt and other replicas exist, it is replaced with an empty store and rebuilt from them. Without other
    /// replicas, the corrupt store is left untouched for an operator to restore.
    /// </summary>
    private static LsmStore OpenStore(DataDirectory directory, int index, RingDocument? ring, Func<LsmStore> open)
    {
        try
        {
            return open();
        }
        catch (CorruptionException corruption) when (ring is not null && RingCopies.AreSeveral(ring))
        {
            directory.RecreateStore(index, corruption.Message);
            directory.Epochs.Raise(index, TokenRange.All);
            return open();
        }
    }
}
