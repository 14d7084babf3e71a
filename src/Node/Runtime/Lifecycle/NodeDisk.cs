using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// What this node has on disk: the data directory, its stores, the hints and hash trees in them, and what is known to be lost. It outlives the
/// node's actor systems.
/// </summary>
internal sealed class NodeDisk : IAsyncDisposable
{
    /// <summary>
    /// Compactions begin this long after the stores open. Until then the disk is left to the node's start and to the writes that
    /// other nodes hand over.
    /// </summary>
    private static readonly TimeSpan CompactionDelay = TimeSpan.FromSeconds(10);

    private readonly NodeSettings _settings;
    private readonly DiskSpace _space;
    private readonly UnverifiedProgress? _unverified;

    private NodeDisk(NodeSettings settings, DataDirectory directory, ImmutableArray<IStorageEngine> stores, IFileSystem files, TimeProvider time)
    {
        _settings = settings;
        _space = new DiskSpace(files, settings.DataDirectory);
        Directory = directory;
        Stores = stores;
        RingTaken = new RingTaken(stores.Length);
        Lost = [.. stores.Select((_, index) => new LostRanges(files, directory.StorePath(index)))];
        if (directory.IsRestart)
            _unverified = new UnverifiedProgress(files, directory.PathOf(UnverifiedProgress.FileName), directory.Starts, SyncedProgress);
        Identity = new IdentityCheck(time, isNeeded: directory.IsRestart, settings.Disks.ConfirmWithin, _unverified);
        Gate = new ReplicaGate(Identity, Lost);
        Transfers = new TransferLog(files, directory.PathOf("transfers"));
        foreach (var store in stores) Hints.Load(store);
    }

    /// <summary>The data directory: replica id, ring, votes and dot epochs.</summary>
    public DataDirectory Directory { get; }

    /// <summary>The stores. Their number is a power of two, and the low bits of a token choose the store of a key.</summary>
    public ImmutableArray<IStorageEngine> Stores { get; }

    /// <summary>The leaves of each store's hash tree; empty if <c>akkakv.repair.enabled</c> is off.</summary>
    public ImmutableArray<LeafTable> Leaves { get; private init; } = [];

    /// <summary>The hints that this node holds for other nodes.</summary>
    public HintIndex Hints { get; } = new();

    /// <summary>The ring epoch that every store has reached.</summary>
    public RingTaken RingTaken { get; }

    /// <summary>How far this node has pulled the partitions that move to it.</summary>
    public TransferLog Transfers { get; }

    /// <summary>The ranges of each store whose rows are lost and have yet to be fetched from other owners.</summary>
    public ImmutableArray<LostRanges> Lost { get; }

    /// <summary>How far the lost rows have been fetched.</summary>
    public RebuildProgress Rebuild { get; } = new();

    /// <summary>Tells whether the peers have confirmed that this disk is the newest of its replica.</summary>
    public IdentityCheck Identity { get; }

    /// <summary>Refuses the requests that the replica cannot answer correctly: its disk is not confirmed, or the rows are lost.</summary>
    public ReplicaGate Gate { get; }

    /// <summary>A random id of this process. Peers recognise by it that two processes run on copies of one disk.</summary>
    public ulong Process { get; } = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>How far each store is synced. Peers remember it, to notice if this node comes back with an older disk.</summary>
    public ImmutableArray<StoreProgress> Progress => _unverified?.ToReport(SyncedProgress) ?? SyncedProgress;

    private ImmutableArray<StoreProgress> SyncedProgress =>
        [.. Stores.Select((store, index) => new StoreProgress(Directory.StoreIds[index], store.SyncedSequence))];

    /// <summary>True while all stores take writes.</summary>
    public bool AcceptsWrites => Stores.All(store => store.State.AcceptsCommits);

    /// <summary>
    /// The free space with which a node that ran out of space takes writes again: twice the size of all memtables. With less, the disk would soon be
    /// full again.
    /// </summary>
    public long NeededBytes => 2L * _settings.MemtableBytes * Stores.Length;

    /// <summary>Why this node takes no writes, and what ends that, as a clause; null while all stores take writes.</summary>
    public string? WhyReadOnly => Stores.FirstOrDefault(store => !store.State.AcceptsCommits) is { } store
        ? StoreOutage.Describe(store.State, _settings.DataDirectory, NeededBytes)
        : null;

    /// <summary>Opens the stores of a data directory.</summary>
    /// <param name="settings">The node's settings.</param>
    /// <param name="directory">The directory, which this object closes.</param>
    /// <param name="ring">The ring that the directory holds; null for none.</param>
    /// <param name="expiry">Drops expired rows during compactions.</param>
    /// <param name="files">The file system.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="StorageException">A store cannot be opened. Those that were opened before it are closed again.</exception>
    public static NodeDisk Open(
        NodeSettings settings, DataDirectory directory, RingDocument? ring, ICompactionFilter expiry, IFileSystem files, TimeProvider time)
    {
        var leaves = new LeafTable[settings.Repair.IsEnabled ? directory.Stores : 0];
        var options = new StorageOptions
        {
            MemtableLimitBytes = settings.MemtableBytes,
            BlockBytes = settings.BlockBytes,
            BlockCacheBytes = settings.BlockCacheBytes / directory.Stores,
            LastLevelCompression = settings.LastLevelCompression,
            ZstdLevel = settings.ZstdLevel,
            CompactionDelay = CompactionDelay,
            CompactionFilter = expiry,
        };
        var stores = new List<IStorageEngine>();
        try
        {
            for (var index = 0; index < directory.Stores; index++)
            {
                var place = index;
                stores.Add(OpenStore(directory, index, ring, () =>
                {
                    // OpenStore may call this twice, the second time for a new, empty store, which needs a leaf table of its own.
                    if (leaves.Length > 0) leaves[place] = new LeafTable(files, directory.StorePath(place), new LeafShape(settings.Repair.LeafBits));
                    return LsmStore.Open(directory.StorePath(place), options with { NoteKeeper = leaves.ElementAtOrDefault(place) }, files, time);
                }));
            }

            return new NodeDisk(settings, directory, [.. stores], files, time) { Leaves = [.. leaves] };
        }
        catch
        {
            foreach (var store in stores) store.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    /// <summary>True if a file of <see cref="NeededBytes"/> can be written and synced. Writes such a file to find out.</summary>
    public bool HasSpaceAgain() => _space.HasCapacityFor(NeededBytes);

    /// <summary>
    /// Makes durable what the actors of an ended actor system had given to the stores, and raises the dot epochs, so that the dots of writes that they
    /// lost are not given again.
    /// </summary>
    public async Task RestartAsync()
    {
        foreach (var store in Stores)
        {
            try
            {
                // The flush is queued behind every commit under way, so it completes after them.
                await store.FlushAsync().ConfigureAwait(false);
            }
            catch (StorageException)
            {
                // The store has stopped taking writes. The next writer gets the same exception and handles it.
            }
        }

        Directory.Epochs.RaiseAll();
    }

    /// <summary>Closes the stores. Marks the stop as clean if every store still took writes, so that everything accepted is durable.</summary>
    public async ValueTask DisposeAsync()
    {
        var isClean = true;
        foreach (var store in Stores)
        {
            isClean &= store.State.AcceptsCommits;
            await store.DisposeAsync().ConfigureAwait(false);
        }

        if (isClean) Directory.MarkCleanlyStopped();
        Directory.Dispose();
    }

    /// <summary>
    /// Opens a store. If a file of the store is damaged and other nodes hold copies of its rows, a new, empty store takes its place, and the rows
    /// are fetched from the other owners. Without copies the damaged store stays as it is, for an operator to restore.
    /// </summary>
    private static LsmStore OpenStore(DataDirectory directory, int index, RingDocument? ring, Func<LsmStore> open)
    {
        try
        {
            return open();
        }
        catch (CorruptionException damage) when (ring is not null && RingCopies.AreSeveral(ring))
        {
            directory.RecreateStore(index, damage.Message);
            directory.Epochs.Raise(index, TokenRange.All);
            return open();
        }
    }
}
