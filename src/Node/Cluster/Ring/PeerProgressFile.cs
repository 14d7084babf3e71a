using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The most advanced state observed for a peer's data directory.</summary>
/// <param name="Starts">How many times a node has started with the directory.</param>
/// <param name="Process">The ID of the process that reported this; 0 if it reported none.</param>
/// <param name="Stores">The highest synced sequence number of each store.</param>
/// <param name="GoneStores">The IDs of stores that were replaced by new ones.</param>
internal sealed record PeerMemory(ulong Starts, ulong Process, ImmutableArray<StoreProgress> Stores, ImmutableHashSet<ulong> GoneStores)
{
    /// <summary>The features that the peer reported last.</summary>
    public ImmutableArray<NodeFeature> Features { get; init; } = [];
}

/// <summary>
/// Records how far each peer's data directory has advanced, so that a node can detect a peer that returns with older data: from a backup, a
/// copy, or a disk that lost synced writes.
/// </summary>
/// <remarks>
/// <para>Only <b>synced</b> sequence numbers are recorded, because unsynced writes may legitimately vanish in a power loss. A number that
/// is too low only weakens detection, so the file may lag by up to <see cref="SaveInterval"/>. A number that is too high would flag a
/// healthy disk, but cannot occur.</para>
/// <para>Each store has a random ID. A rebuilt store restarts at 0 under a new ID, which is not a rollback. The old ID is recorded as
/// retired, so a disk from before the rebuild is also detected.</para>
/// <para>Thread-safe.</para>
/// </remarks>
internal sealed class PeerProgressFile
{
    public const string FileName = "peers";

    /// <summary>The file is written at most this often. Each peer reports new progress only every two seconds.</summary>
    public static readonly TimeSpan SaveInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The maximum number of retired store IDs per peer. Beyond it, the lowest IDs are dropped.</summary>
    private const int GoneLimit = 64;

    private readonly Lock _gate = new();
    private readonly Lock _saving = new();
    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly TimeProvider _time;
    private readonly Dictionary<ReplicaId, PeerMemory> _peers = [];
    private int _generation;
    private bool _isChanged;
    private long _savedAt;

    /// <summary>Loads the file from a data directory. A missing or corrupt file is treated as empty, so rollbacks go undetected.</summary>
    public PeerProgressFile(IFileSystem files, string directory, TimeProvider time)
    {
        _files = files;
        _path = Path.Combine(directory, FileName);
        _time = time;
        _savedAt = time.GetTimestamp();
        try
        {
            if (CheckedFile.Read(files, _path) is not { } bytes) return;
            var kept = Wire.PeerMemories.Parser.ParseFrom(bytes);
            _generation = (int)kept.Generation;
            foreach (var peer in kept.Peers)
            {
                _peers[new ReplicaId(peer.Replica)] = new PeerMemory(
                    peer.Starts, peer.Process, [.. peer.Stores.Select(store => new StoreProgress(store.Store, store.Synced))],
                    [.. peer.GoneStores])
                {
                    Features = [.. peer.Features.Select(feature => (NodeFeature)feature)],
                };
            }
        }
        catch (Exception e) when (CheckedFile.IsDamage(e))
        {
            _isChanged = true;
        }
    }

    /// <summary>
    /// Sets the current ring's generation. Restoring the whole cluster from a backup starts a new generation, which invalidates the
    /// recorded progress. The peers' features remain, because they describe the software and not the data.
    /// </summary>
    public void Use(int generation)
    {
        lock (_gate)
        {
            if (generation <= _generation) return;
            _generation = generation;
            foreach (var (peer, memory) in _peers.ToList()) _peers[peer] = new PeerMemory(0, 0, [], []) { Features = memory.Features };
            _isChanged = true;
        }
    }

    /// <summary>Forgets the peers that were removed from the ring. They are rejected regardless of their disks.</summary>
    public void ForgetRemoved(Ring ring)
    {
        lock (_gate)
        {
            var removed = _peers.Keys.Where(peer => ring.StateOf(peer) == RingMemberState.Removed).ToList();
            foreach (var peer in removed) _peers.Remove(peer);
            _isChanged |= removed.Count > 0;
        }
    }

    /// <summary>The recorded state of a peer, or null.</summary>
    public PeerMemory? Of(ReplicaId peer)
    {
        lock (_gate) return _peers.GetValueOrDefault(peer);
    }

    /// <summary>Checks a connecting peer's data directory against its recorded state.</summary>
    /// <param name="hello">The peer's handshake.</param>
    /// <param name="reason">A human-readable reason if the check fails.</param>
    /// <returns><see cref="LaneVerdict.None"/> if it is consistent. <see cref="LaneVerdict.Outdated"/> if its data is older.
    /// <see cref="LaneVerdict.Repeated"/> if another process reported the same start count; the caller must then determine whether that
    /// process is alive.
    /// </returns>
    public LaneVerdict Judge(LaneHello hello, out string reason)
    {
        reason = "";
        // Handshakes from one process may arrive out of order. A process has only one disk, so they need no check.
        if (Of(hello.Replica) is not { } memory || (hello.Process != 0 && hello.Process == memory.Process)) return LaneVerdict.None;
        if (hello.Starts < memory.Starts)
        {
            reason = $"its data directory has start count {hello.Starts}, but previously reported {memory.Starts}";
            return LaneVerdict.Outdated;
        }

        if (hello.Starts == memory.Starts && hello.Process != 0 && memory.Process != 0)
        {
            reason = $"another process reported the same data directory with the same start count ({hello.Starts})";
            return LaneVerdict.Repeated;
        }

        foreach (var store in hello.Stores)
        {
            if (memory.GoneStores.Contains(store.Store))
            {
                reason = "it contains a store that was lost and has since been replaced";
                return LaneVerdict.Outdated;
            }

            if (memory.Stores.FirstOrDefault(known => known.Store == store.Store) is { } before && store.Synced < before.Synced)
            {
                reason = $"one of its stores ends at sequence number {store.Synced}, but had previously synced up to {before.Synced}";
                return LaneVerdict.Outdated;
            }
        }

        return LaneVerdict.None;
    }

    /// <summary>
    /// Records a peer's handshake. Call this only after the handshake has been accepted (see <see cref="Judge"/>). That cannot be asserted
    /// here, because the recorded state may have changed since the check.
    /// </summary>
    public void Note(LaneHello hello)
    {
        if (hello.Replica == default || hello.Starts == 0) return;
        lock (_gate)
        {
            var before = _peers.GetValueOrDefault(hello.Replica) ?? new PeerMemory(0, 0, [], []);
            if (hello.Starts < before.Starts) return;
            ImmutableArray<StoreProgress> stores = [.. hello.Stores.Select(Furthest)];
            var gone = before.GoneStores.Union(before.Stores.Select(store => store.Store).Except(stores.Select(store => store.Store)));
            if (gone.Count > GoneLimit) gone = [.. gone.Order().Skip(gone.Count - GoneLimit)];
            if (before.Starts == hello.Starts && before.Process == hello.Process && before.Stores.SequenceEqual(stores)
                && gone.Count == before.GoneStores.Count && before.Features.SequenceEqual(hello.Features)) return;
            _peers[hello.Replica] = new PeerMemory(hello.Starts, hello.Process, stores, gone) { Features = hello.Features };
            _isChanged = true;

            StoreProgress Furthest(StoreProgress store) =>
                before.Stores.FirstOrDefault(known => known.Store == store.Store) is { } known && known.Synced > store.Synced
                    ? known
                    : store;
        }
    }

    /// <summary>Records those of this node's own features that its next start must know (<see cref="SoleCopies"/>).</summary>
    public void NoteOwn(ReplicaId self, ulong starts, ImmutableArray<NodeFeature> features)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(self, out var before) && before.Starts == starts && before.Features.SequenceEqual(features)) return;
            _peers[self] = new PeerMemory(starts, 0, [], []) { Features = features };
            _isChanged = true;
        }
    }

    /// <summary>True if the file should be written now.</summary>
    public bool IsSaveDue => Volatile.Read(ref _isChanged) && _time.GetElapsedTime(Volatile.Read(ref _savedAt)) >= SaveInterval;

    /// <summary>Writes the file if anything has changed. After an I/O error, a later call retries.</summary>
    public void Save()
    {
        if (!_saving.TryEnter()) return;
        try
        {
            var wire = new Wire.PeerMemories();
            lock (_gate)
            {
                if (!_isChanged) return;
                _isChanged = false;
                wire.Generation = (uint)_generation;
                wire.Peers.Add(_peers.OrderBy(peer => peer.Key.Value).Select(peer => ToWire(peer.Key, peer.Value)));
            }

            Volatile.Write(ref _savedAt, _time.GetTimestamp());
            try
            {
                CheckedFile.Write(_files, _path, wire.ToByteArray());
            }
            catch (IOException)
            {
                lock (_gate) _isChanged = true;
            }
        }
        finally
        {
            _saving.Exit();
        }
    }

    private static Wire.PeerMemory ToWire(ReplicaId replica, PeerMemory memory) => new()
    {
        Replica = replica.Value,
        Starts = memory.Starts,
        Process = memory.Process,
        Stores = { memory.Stores.Select(store => new Wire.StoreProgress { Store = store.Store, Synced = store.Synced }) },
        GoneStores = { memory.GoneStores.Order() },
        Features = { memory.Features.Select(feature => (uint)feature) },
    };
}
