using System.Numerics;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// The files that a node keeps besides its stores: its identity, its ring, and its vote on the next ring. Holds the directory's lock while it is
/// open, so that two processes never serve one replica id. Any thread.
/// </summary>
/// <remarks>
/// Files: <c>LOCK</c>; <c>identity</c>, <c>ring</c> and <c>vote</c>, each a <see cref="CheckedFile"/> around a message of <c>akkakv.proto</c>
/// (NodeIdentity, RingDocument, RingAcceptorState); <c>epochs</c> (<see cref="EpochTable"/>); <c>purges</c> (<see cref="PurgeTable"/>);
/// <c>store-0</c> and so on, one directory for each store, with a copy of the identity (<see cref="IdentityFiles"/>); <c>aside-1</c> and so on,
/// data that is no longer served (<see cref="AsideMove"/>).
/// </remarks>
internal sealed class DataDirectory : IDisposable
{
    /// <summary>The ring epoch of the first ring.</summary>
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

    /// <summary>The replica id, drawn when the directory was initialised.</summary>
    public ReplicaId ReplicaId => new(_identity.Replica);

    /// <summary>The highest dot epoch that was handed out. <see cref="Epochs"/> says where it is used.</summary>
    public uint Epoch => _identity.Epoch;

    /// <summary>The dot epochs in which this replica counts now.</summary>
    public EpochTable Epochs { get; private set; } = null!;

    /// <summary>The purge numbers of the partitions.</summary>
    public PurgeTable Purges { get; private set; } = null!;

    /// <summary>How often the directory has been opened, this time included.</summary>
    public ulong Starts => _identity.Starts;

    /// <summary>The number of stores, fixed when the directory was initialised.</summary>
    public int Stores => (int)_identity.Stores;

    /// <summary>True if the directory was opened before: other replicas may have taken writes meanwhile that this one lacks.</summary>
    public bool IsRestart => _identity.Starts > 1;

    /// <summary>The ids of the stores, in order. Each is drawn when its store is created.</summary>
    public IReadOnlyList<ulong> StoreIds => _identity.StoreIds;

    /// <summary>
    /// True if the replica has joined a ring that is not new and has not adopted another member's purge numbers yet. Until then it accepts no
    /// record, because the record might have been purged.
    /// </summary>
    public bool LacksPurgeNumbers => _identity.LacksPurgeNumbers;

    /// <summary>What was moved aside when the directory was opened, and why; for the log.</summary>
    public IReadOnlyList<string> Notices => _notices;

    /// <summary>The cluster to which the data belongs; null until a ring was decided.</summary>
    public Guid? ClusterId => _identity.ClusterId.IsEmpty ? null : new Guid(_identity.ClusterId.Span);

    /// <summary>
    /// Opens a directory, and initialises it if it is empty. After an unclean stop dots may be lost that other nodes hold, so the dot epoch is
    /// raised before anything is served.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The directory.</param>
    /// <param name="name">The node's name.</param>
    /// <param name="leastStores">The least number of stores for a new directory.</param>
    /// <exception cref="NodeStartException">The directory belongs to another node, is in use or damaged, or cannot be written.</exception>
    public static DataDirectory Open(IFileSystem files, string path, string name, int leastStores = 1)
    {
        IDisposable? directoryLock = null;
        try
        {
            files.CreateDirectory(path);
            directoryLock = files.Lock(Path.Combine(path, "LOCK"));
            var retired = new AsideMove(files, path).FinishRetirement();
            var known = new IdentityFiles(files, path).Read();
            if (known is null && (files.FileExists(Path.Combine(path, "ring")) || files.ListFiles(Path.Combine(path, "store-0")).Any(IsData)))
            {
                throw new NodeStartException(
                    $"The data directory {path} has data but no identity file, so the node that it belongs to is unknown. " +
                    "Move it aside and let the node start on an empty one, or restore its identity file.");
            }

            var identity = known ?? Initialised(name, leastStores);
            if (identity.Name != name)
            {
                throw new NodeStartException(
                    $"The data directory {path} belongs to the node '{identity.Name}', and this node is called '{name}'. " +
                    "Give this node its own directory (akkakv.node.data-directory).");
            }

            var isUnclean = identity.Starts > 0 && !identity.IsCleanlyStopped;
            if (isUnclean) identity.Epoch++;
            identity.Starts++;
            identity.IsCleanlyStopped = false;
            var directory = new DataDirectory(files, path, directoryLock, identity);
            if (retired is var (target, reason)) directory._notices.Add($"The data directory was moved aside to {target}, because {reason}");
            isUnclean |= directory.RecreateLostStores();
            directory.Save(directory._identity);
            directory.Epochs = directory.OpenEpochs(isUnclean);
            if (directory.TryOpenPurges() is { } damage)
            {
                directory.Retire(damage);
                directoryLock.Dispose();
                return Open(files, path, name, leastStores);
            }

            return directory;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            directoryLock?.Dispose();
            throw new NodeStartException(directoryLock is null && files.FileExists(Path.Combine(path, "LOCK"))
                ? $"The data directory {path} is in use by another process, or cannot be locked: {e.Message}"
                : $"The data directory {path} cannot be opened: {e.Message}"
                    + (DiskSpace.IsFull(e) ? ". Make room on that disk: a node takes writes where two memtables a store fit (akkakv.storage.memtable-bytes)" : ""), e);
        }
        catch
        {
            directoryLock?.Dispose();
            throw;
        }
    }

    /// <summary>The path of another file in the directory.</summary>
    public string PathOf(string name) => Path.Combine(_path, name);

    /// <summary>The path of a store.</summary>
    public string StorePath(int index) => _identityFiles.StorePath(index);

    /// <summary>
    /// Moves a store aside that cannot be opened or is not this node's, and creates a new one in which every row counts as lost (
    /// <see cref="LostRanges"/>). The caller must close the store's dot epochs, because dots may be lost.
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
            // Rows that were pulled for moves are lost with the store, so their progress is forgotten and they are pulled again.
            _files.Delete(PathOf("transfers"));
            _files.SyncDirectory(_path);
            var renewed = _identity.Clone();
            renewed.StoreIds[index] = NewStoreId();
            renewed.Epoch++;
            Save(renewed);
            _notices.Add($"Store {index} is replaced by an empty one, and its rows are fetched from the other owners, because {why}. The old store was moved to {target}");
        }
    }

    /// <summary>Marks the directory as not to be served any more: it is moved aside when it is opened next. Durable when it returns.</summary>
    public void Retire(string reason)
    {
        // Several peers may ask for this at once.
        lock (_gate) _aside.Retire(reason);
    }

    /// <summary>
    /// The newest decided ring that was stored. Null if none was ever decided, or if the file is damaged, because the other members have the ring.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is damaged, and the node does not belong to a cluster yet.</exception>
    public RingDocument? ReadRing()
    {
        try
        {
            var ring = CheckedFile.Read(_files, Path.Combine(_path, RingName)) is { } bytes ? RingCodec.Decode(bytes) : null;
            _lostVoteEpoch ??= ring?.Epoch;
            return ring;
        }
        catch (InvalidDataException damage) when (ClusterId is not null)
        {
            SetAside(RingName, damage, "The ring will be fetched from another member");
            return null;
        }
    }

    /// <summary>Stores a decided ring. Durable when it returns.</summary>
    public void WriteRing(RingDocument ring)
    {
        lock (_gate)
        {
            if (ClusterId is null && ring.Epoch > FirstEpoch && !LacksPurgeNumbers)
            {
                // Before the ring is stored: from then on the other nodes take this one for a member.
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

    /// <summary>Adopts the purge numbers of another member (<see cref="LacksPurgeNumbers"/>). Durable when it returns.</summary>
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
    /// True if the record of what this node has promised and accepted for the next ring is lost, so that it must not vote on that ring. It votes
    /// again once the other members have decided it.
    /// </summary>
    public bool IsVoteLost => _files.FileExists(Path.Combine(_path, VoteName + DamagedSuffix));

    /// <summary>
    /// The stored vote on the ring of an epoch; a blank one if there is none, or if it is lost (then <see cref="IsVoteLost"/> is true and it must
    /// not be used).
    /// </summary>
    /// <exception cref="InvalidDataException">The file is damaged, and the first ring is not decided yet.</exception>
    public RingAcceptor ReadVote(long epoch = FirstEpoch)
    {
        byte[]? bytes;
        try
        {
            bytes = CheckedFile.Read(_files, Path.Combine(_path, VoteName));
        }
        catch (InvalidDataException damage) when (ClusterId is not null)
        {
            SetAside(VoteName, damage, "This node does not vote on the next ring");
            bytes = null;
        }

        if (bytes is null) return new RingAcceptor(ReplicaId);
        var state = Wire.RingAcceptorState.Parser.ParseFrom(bytes);
        return Math.Max(FirstEpoch, (long)state.Epoch) == epoch
            ? new RingAcceptor(ReplicaId, FromWire(state.Promised), FromWire(state.Accepted), state.Ring.ToByteArray())
            : new RingAcceptor(ReplicaId);
    }

    /// <summary>Stores the vote on the ring of an epoch, in place of votes on earlier ones. Durable when it returns.</summary>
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

    /// <summary>Notes that every store was closed with all its writes, so that the next start need not raise the dot epoch.</summary>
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

    private static Wire.NodeIdentity Initialised(string name, int leastStores) => new()
    {
        Name = name,
        Replica = ReplicaId.Draw().Value,
        Epoch = 1,
        Stores = BitOperations.RoundUpToPowerOf2((uint)Math.Max(Math.Clamp(Environment.ProcessorCount / 4, 1, 8), leastStores)),
    };

    /// <summary>Hands out a dot epoch in which nothing was counted. Durable when it returns.</summary>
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

    /// <summary>A random store id; never 0, which means none.</summary>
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

    /// <summary>Opens the dot epochs. If their file is damaged, all of them are raised.</summary>
    private EpochTable OpenEpochs(bool isRaised)
    {
        try
        {
            return EpochTable.Open(_files, _path, Stores, Epoch, isRaised, NextEpoch);
        }
        catch (InvalidDataException damage)
        {
            _notices.Add($"{damage.Message} All dot epochs are raised");
            _files.Delete(Path.Combine(_path, EpochTable.Name));
            _files.SyncDirectory(_path);
            NextEpoch();
            return EpochTable.Open(_files, _path, Stores, Epoch, isRaised: true, NextEpoch);
        }
    }

    /// <summary>
    /// Opens the purge numbers. Without them deleted records could come back, so a directory whose file is damaged is as bad as a lost one: if
    /// other nodes have its rows, it must be moved aside.
    /// </summary>
    /// <returns>Why the directory must be moved aside, as a clause; null if it is good.</returns>
    private string? TryOpenPurges()
    {
        try
        {
            Purges = PurgeTable.Open(_files, _path);
            return null;
        }
        catch (InvalidDataException damage)
        {
            var why = $"its purge numbers are damaged, so records that were deleted for good could come back ({damage.Message})";
            return ReadRing() is { } ring && RingCopies.AreSeveral(ring)
                ? why
                : throw new NodeStartException(
                    $"The data directory {_path} cannot be opened: {why}. No other node has its rows, so it stays as it is. Restore the file " +
                    $"'{PurgeTable.FileName}' from a backup; or remove it once every other node has been stopped, so that no older message is on its way.");
        }
    }

    /// <summary>Renames a damaged file, so that it is kept but not read again.</summary>
    private void SetAside(string name, Exception damage, string whatNext)
    {
        _files.Rename(Path.Combine(_path, name), Path.Combine(_path, name + DamagedSuffix));
        _files.SyncDirectory(_path);
        _notices.Add($"{damage.Message} {whatNext}");
    }

    private void Save(Wire.NodeIdentity identity)
    {
        _identityFiles.Write(identity);
        _identity = identity;
    }

    private static Wire.Ballot ToWire(Ballot ballot) => new() { Round = ballot.Round, Proposer = ballot.Proposer };

    private static Ballot FromWire(Wire.Ballot? ballot) => ballot is null ? default : new Ballot(ballot.Round, ballot.Proposer);
}
