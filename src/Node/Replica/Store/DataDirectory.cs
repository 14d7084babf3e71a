using System.Numerics;
using System.Text.RegularExpressions;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// A node's metadata files: its identity, its ring, and its vote on the next ring. Holds the directory lock while open, so that two
/// processes never serve the same replica ID. Thread-safe.
/// </summary>
/// <remarks>
/// Files: <c>LOCK</c>; <c>identity</c>, <c>ring</c> and <c>vote</c>, each a <see cref="CheckedFile"/> that wraps an <c>akkakv.proto</c>
/// message (NodeIdentity, RingDocument, RingAcceptorState); <c>epochs</c> (<see cref="EpochTable"/>); <c>purges</c>
/// (<see cref="PurgeTable"/>); one <c>store-N</c> directory per store, each with a copy of the identity (<see cref="IdentityFiles"/>); and
/// <c>aside-N</c> directories with data that is no longer served (<see cref="AsideMove"/>).
/// </remarks>
internal sealed partial class DataDirectory : IDisposable
{
    /// <summary>The epoch of a cluster's first ring.</summary>
    public const long FirstEpoch = 1;

    private const string RingName = "ring";
    private const string VoteName = "vote";
    private const string DamagedSuffix = ".damaged";

    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly IDisposable _lock;
    private readonly Lock _gate = new();
    private readonly IdentityFiles _identityFiles;
    private readonly AsideMove _aside;
    private readonly List<string> _notices = [];

    /// <summary>The epoch of the ring that was known when the vote was lost; null while no ring is known.</summary>
    private long? _lostVoteEpoch;
    private Wire.NodeIdentity _identity;

    private DataDirectory(IFileSystem files, string path, IDisposable directoryLock, Wire.NodeIdentity identity)
    {
        _files = files;
        _path = path;
        _lock = directoryLock;
        _identity = identity;
        _identityFiles = new IdentityFiles(files, path);
        _aside = new AsideMove(files, path);
    }

    /// <summary>The replica ID, generated at random when the directory was initialized.</summary>
    public ReplicaId ReplicaId => new(_identity.Replica);

    /// <summary>The highest dot epoch allocated so far. <see cref="Epochs"/> maps token ranges to epochs.</summary>
    public uint Epoch => _identity.Epoch;

    /// <summary>The dot epochs in which this replica currently assigns dots.</summary>
    public EpochTable Epochs { get; private set; } = null!;

    /// <summary>The purge numbers of the partitions.</summary>
    public PurgeTable Purges { get; private set; } = null!;

    /// <summary>The number of times the directory has been opened, including this time.</summary>
    public ulong Starts => _identity.Starts;

    /// <summary>The number of stores, fixed when the directory was initialized.</summary>
    public int Stores => (int)_identity.Stores;

    /// <summary>True if the directory was opened before, so this replica may have missed writes while it was down.</summary>
    public bool IsRestart => _identity.Starts > 1;

    /// <summary>True if the previous process did not stop cleanly, or a store was lost, so this replica may have lost hints.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>The store IDs, in store order. Each is generated when its store is created.</summary>
    public IReadOnlyList<ulong> StoreIds => _identity.StoreIds;

    /// <summary>
    /// True if the replica has joined an existing cluster and has not yet adopted another member's purge numbers. Until it does, it accepts
    /// no records, because they might already have been purged.
    /// </summary>
    public bool LacksPurgeNumbers => _identity.LacksPurgeNumbers;

    /// <summary>Log messages about data that was moved aside while opening the directory, and why.</summary>
    public IReadOnlyList<string> Notices => _notices;

    /// <summary>The cluster that the data belongs to; null until a ring has been decided.</summary>
    public Guid? ClusterId => _identity.ClusterId.IsEmpty ? null : new Guid(_identity.ClusterId.Span);

    /// <summary>
    /// Opens a directory, initializing it if it is empty. An unclean shutdown may have lost dots that other nodes hold, so in that case the
    /// dot epoch is advanced before anything is served.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The directory.</param>
    /// <param name="name">The node's name.</param>
    /// <param name="minimumStores">The minimum number of stores for a new directory.</param>
    /// <param name="storeLimit">A new directory gets a store for every four CPUs, up to this number. The minimum takes precedence.</param>
    /// <exception cref="NodeStartException">The directory belongs to another node, or is in use, corrupt or not writable.</exception>
    public static DataDirectory Open(
        IFileSystem files, string path, string name, int minimumStores = 1, int storeLimit = MemorySettings.MaximumStores)
    {
        IDisposable? directoryLock = null;
        try
        {
            files.CreateDirectory(path);
            directoryLock = files.Lock(Path.Combine(path, "LOCK"));
            var isPrivate = files.MakePrivate(path, OwnedEntry().IsMatch);
            var retired = new AsideMove(files, path).FinishRetirement();
            var known = new IdentityFiles(files, path).Read();
            if (known is null
                && (files.FileExists(Path.Combine(path, "ring")) || files.ListFiles(Path.Combine(path, "store-0")).Any(IsData)))
            {
                throw new NodeStartException(
                    $"The data directory {path} has data but no identity file, so its owner is unknown. " +
                    "Restore the identity file, or move the directory aside and start the node with an empty one.");
            }

            var identity = known ?? NewIdentity(name, minimumStores, storeLimit);
            if (identity.Name != name)
            {
                throw new NodeStartException(
                    $"The data directory {path} belongs to the node '{identity.Name}', but this node is named '{name}'. " +
                    "Give this node its own directory (akkakv.node.data-directory).");
            }

            var isUnclean = identity.Starts > 0 && !identity.IsCleanlyStopped;
            if (isUnclean) identity.Epoch++;
            identity.Starts++;
            identity.IsCleanlyStopped = false;
            var directory = new DataDirectory(files, path, directoryLock, identity);
            if (retired is var (target, reason))
                directory._notices.Add($"The data directory was moved aside to {target}, because {reason}");
            if (!isPrivate)
            {
                directory._notices.Add(
                    $"Other users may be able to read files in {path}, because the node cannot change their permissions. " +
                    "Make the node's user their owner");
            }

            isUnclean |= directory.RecreateLostStores();
            directory.HasCrashed = isUnclean;
            directory.Save(directory._identity);
            directory.Epochs = directory.OpenEpochs(isUnclean);
            if (directory.TryOpenPurges() is { } corruption)
            {
                directory.Retire(corruption);
                directoryLock.Dispose();
                return Open(files, path, name, minimumStores, storeLimit);
            }

            return directory;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            directoryLock?.Dispose();
            throw new NodeStartException(directoryLock is null && files.FileExists(Path.Combine(path, "LOCK"))
                ? $"The data directory {path} is in use by another process, or cannot be locked: {e.Message}"
                : $"The data directory {path} cannot be opened: {e.Message}"
                    + (DiskSpace.IsFull(e)
                        ? ". Free up disk space: writes require space for two memtables per store (akkakv.storage.memtable-bytes)"
                        : ""), e);
        }
        catch
        {
            directoryLock?.Dispose();
            throw;
        }
    }

    /// <summary>Reads the ring of a directory that a running node may have open. Returns null if there is no readable one.</summary>
    public static RingDocument? PeekRing(IFileSystem files, string path)
    {
        try
        {
            return ReadRingFile(files, path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Adds to <see cref="Notices"/>. Call it only while the node is starting.</summary>
    public void AddNotice(string notice) => _notices.Add(notice);

    /// <summary>The path of another file in the directory.</summary>
    public string PathOf(string name) => Path.Combine(_path, name);

    /// <summary>The path of a store.</summary>
    public string StorePath(int index) => _identityFiles.StorePath(index);

    /// <summary>
    /// Moves aside a store that cannot be opened or belongs to another node, and creates an empty one with every row marked as lost
    /// (<see cref="LostRanges"/>). The caller must close the store's dot epochs, because dots may have been lost.
    /// </summary>
    /// <param name="index">The store's index.</param>
    /// <param name="why">The reason as a clause, for the log and the status.</param>
    public void RecreateStore(int index, string why)
    {
        lock (_gate)
        {
            var target = _aside.MoveStore(index);
            _files.CreateDirectory(StorePath(index));
            new LostRanges(_files, StorePath(index)).Add(LostRange.All(why));
            // Rows streamed for partition moves are lost with the store, so reset the progress and stream them again.
            _files.Delete(PathOf("transfers"));
            _files.SyncDirectory(_path);
            var renewed = _identity.Clone();
            renewed.StoreIds[index] = NewStoreId();
            renewed.Epoch++;
            Save(renewed);
            _notices.Add(
                $"Store {index} was replaced with an empty one because {why}. " +
                $"Its rows will be rebuilt from the other replicas. The old store was moved to {target}");
        }
    }

    /// <summary>Marks the directory as retired, so that the next open moves it aside. Durable on return.</summary>
    public void Retire(string reason)
    {
        // Several peers may request this concurrently.
        lock (_gate) _aside.Retire(reason);
    }

    /// <summary>
    /// Returns the latest decided ring on disk. Returns null if none was ever decided, or if the file is corrupt, in which case the ring
    /// can be fetched from another member.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is corrupt, and the node does not belong to a cluster yet.</exception>
    public RingDocument? ReadRing()
    {
        try
        {
            var ring = ReadRingFile(_files, _path);
            _lostVoteEpoch ??= ring?.Epoch;
            return ring;
        }
        catch (InvalidDataException corruption) when (ClusterId is not null)
        {
            SetAside(RingName, corruption, "The ring will be fetched from another member");
            return null;
        }
    }

    /// <summary>Stores a decided ring. Durable on return.</summary>
    public void WriteRing(RingDocument ring)
    {
        lock (_gate)
        {
            if (ClusterId is null && ring.Epoch > FirstEpoch && !LacksPurgeNumbers)
            {
                // Set the flag before storing the ring, because from then on the other nodes treat this one as a member.
                var lacking = _identity.Clone();
                lacking.LacksPurgeNumbers = true;
                Save(lacking);
            }

            CheckedFile.Write(_files, Path.Combine(_path, RingName), RingCodec.Encode(ring));
            if (IsVoteLost && _lostVoteEpoch < ring.Epoch) _files.Delete(Path.Combine(_path, VoteName + DamagedSuffix));
            _lostVoteEpoch ??= ring.Epoch;
            if (ClusterId == ring.ClusterId) return;
            var claimed = _identity.Clone();
            claimed.ClusterId = ByteString.CopyFrom(ring.ClusterId.ToByteArray());
            Save(claimed);
        }
    }

    /// <summary>Adopts another member's purge numbers (see <see cref="LacksPurgeNumbers"/>). Durable on return.</summary>
    public void TakePurgeNumbers(ReadOnlyMemory<byte> encoded)
    {
        Purges.TakeAll(encoded);
        lock (_gate)
        {
            var taken = _identity.Clone();
            taken.LacksPurgeNumbers = false;
            Save(taken);
        }
    }

    /// <summary>
    /// True if this node has lost what it promised and accepted for the next ring, so it must not vote on that ring. It resumes voting once
    /// the other members have decided that ring.
    /// </summary>
    public bool IsVoteLost => _files.FileExists(Path.Combine(_path, VoteName + DamagedSuffix));

    /// <summary>
    /// Returns the stored vote for a ring epoch, or a blank vote if there is none. A lost vote also yields a blank one, which must not be
    /// used: check <see cref="IsVoteLost"/>.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is corrupt, and the first ring is not decided yet.</exception>
    public RingAcceptor ReadVote(long epoch = FirstEpoch)
    {
        byte[]? bytes;
        try
        {
            bytes = CheckedFile.Read(_files, Path.Combine(_path, VoteName));
        }
        catch (InvalidDataException corruption) when (ClusterId is not null)
        {
            SetAside(VoteName, corruption, "This node will not vote on the next ring");
            bytes = null;
        }

        if (bytes is null) return new RingAcceptor(ReplicaId);
        var state = Wire.RingAcceptorState.Parser.ParseFrom(bytes);
        return Math.Max(FirstEpoch, (long)state.Epoch) == epoch
            ? new RingAcceptor(ReplicaId, FromWire(state.Promised), FromWire(state.Accepted), state.Ring.ToByteArray())
            : new RingAcceptor(ReplicaId);
    }

    /// <summary>Stores the vote for a ring epoch, replacing any vote for an earlier one. Durable on return.</summary>
    public void WriteVote(RingAcceptor vote, long epoch = FirstEpoch)
    {
        var state = new Wire.RingAcceptorState
        {
            Promised = ToWire(vote.Promised),
            Accepted = ToWire(vote.Accepted),
            Ring = ByteString.CopyFrom(vote.AcceptedRing),
            Epoch = epoch == FirstEpoch ? 0 : (ulong)epoch,
        };
        CheckedFile.Write(_files, Path.Combine(_path, VoteName), state.ToByteArray());
    }

    /// <summary>Records that every store was closed without losing writes, so the next start can keep the dot epoch.</summary>
    public void MarkCleanlyStopped()
    {
        lock (_gate)
        {
            var stopped = _identity.Clone();
            stopped.IsCleanlyStopped = true;
            _identityFiles.WriteOwn(stopped);
            _identity = stopped;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();

    private static RingDocument? ReadRingFile(IFileSystem files, string path) =>
        CheckedFile.Read(files, Path.Combine(path, RingName)) is { } bytes ? RingCodec.Decode(bytes) : null;

    private static Wire.NodeIdentity NewIdentity(string name, int minimumStores, int storeLimit) => new()
    {
        Name = name,
        Replica = ReplicaId.Draw().Value,
        Epoch = 1,
        Stores = BitOperations.RoundUpToPowerOf2((uint)Math.Max(Math.Clamp(Environment.ProcessorCount / 4, 1, storeLimit), minimumStores)),
    };

    /// <summary>Allocates an unused dot epoch. Durable on return.</summary>
    private uint NextEpoch()
    {
        lock (_gate)
        {
            var raised = _identity.Clone();
            raised.Epoch++;
            Save(raised);
            return raised.Epoch;
        }
    }

    /// <summary>False for files that an interrupted first start may have left.</summary>
    private static bool IsData(string name) => name != "LOCK" && !name.StartsWith(IdentityFiles.Name, StringComparison.Ordinal);

    /// <summary>Matches the names of the node's own files and directories. An operator may keep others beside them.</summary>
    [GeneratedRegex(@"\A(LOCK|identity|ring|vote|epochs|purges|peers|transfers|retired|admin-token|(store|aside)-\d+)(\.new|\.damaged)?\z")]
    private static partial Regex OwnedEntry();

    /// <summary>Generates a random store ID. 0 is reserved to mean none.</summary>
    private static ulong NewStoreId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    private bool RecreateLostStores()
    {
        if (_identity.StoreIds.Count == 0)
        {
            for (var index = 0; index < Stores; index++) _identity.StoreIds.Add(NewStoreId());
            return false;
        }

        var isAnyLost = false;
        for (var index = 0; index < Stores; index++)
        {
            if (_identityFiles.WhyLost(_identity, index) is not { } why) continue;
            RecreateStore(index, why);
            isAnyLost = true;
        }

        return isAnyLost;
    }

    /// <summary>Opens the dot epoch table. If its file is corrupt, advances every epoch.</summary>
    private EpochTable OpenEpochs(bool isRaised)
    {
        try
        {
            return EpochTable.Open(_files, _path, Stores, Epoch, isRaised, NextEpoch);
        }
        catch (Exception corruption) when (CheckedFile.IsDamage(corruption))
        {
            _notices.Add($"{corruption.Message} All dot epochs were advanced");
            _files.Delete(Path.Combine(_path, EpochTable.Name));
            _files.SyncDirectory(_path);
            NextEpoch();
            return EpochTable.Open(_files, _path, Stores, Epoch, isRaised: true, NextEpoch);
        }
    }

    /// <summary>
    /// Opens the purge numbers. Without them, deleted records could be resurrected, so a corrupt file is as bad as a lost disk: if other
    /// nodes replicate the rows, the directory must be moved aside.
    /// </summary>
    /// <returns>The reason to move the directory aside, as a clause; null if the file is intact.</returns>
    private string? TryOpenPurges()
    {
        try
        {
            Purges = PurgeTable.Open(_files, _path);
            return null;
        }
        catch (InvalidDataException corruption)
        {
            var why = $"its purge numbers are corrupt, so purged records could reappear ({corruption.Message})";
            return ReadRing() is { } ring && RingCopies.AreSeveral(ring)
                ? why
                : throw new NodeStartException(
                    $"The data directory {_path} cannot be opened: {why}. No other node has its rows, so it was left unchanged. " +
                    $"Restore the file '{PurgeTable.FileName}' from a backup, or stop every other node " +
                    "(so that no older message is still in flight) and then delete the file.");
        }
    }

    /// <summary>Renames a corrupt file, so that it is kept but not read again.</summary>
    private void SetAside(string name, Exception corruption, string consequence)
    {
        _files.Rename(Path.Combine(_path, name), Path.Combine(_path, name + DamagedSuffix));
        _files.SyncDirectory(_path);
        _notices.Add($"{corruption.Message} {consequence}");
    }

    private void Save(Wire.NodeIdentity identity)
    {
        _identityFiles.Write(identity);
        _identity = identity;
    }

    private static Wire.Ballot ToWire(Ballot ballot) => new() { Round = ballot.Round, Proposer = ballot.Proposer };

    private static Ballot FromWire(Wire.Ballot? ballot) => ballot is null ? default : new Ballot(ballot.Round, ballot.Proposer);
}
