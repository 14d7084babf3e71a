using System.Buffers;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The leaves of one store's Merkle tree. A leaf is the XOR of the hashes of all records in its slice of the token space. Commit log notes
/// (<see cref="LeafDeltas"/>) keep the leaves up to date, so opening a store reads no rows: it loads the leaves from their file and applies
/// the notes that were logged since.
/// </summary>
/// <remarks>
/// <para>Invariant: a block that is not marked as doubtful exactly matches the rows up to <see cref="Sequence"/>. Anything that may have
/// changed rows without a note (a corrupt file, a log without notes, a dropped range) marks blocks as doubtful, durably if a restart would
/// otherwise forget it. <see cref="LeafCheck"/> recomputes those blocks from the rows.</para>
/// <para>Drops and ingestions are frequent during partition moves, so they do not rewrite the leaves' file. They first add their blocks to
/// a small list (<see cref="DirtyBlocksFile"/>), and those blocks are doubtful after a restart unless the leaves were saved since. An
/// ingestion then updates the leaves in memory, so its rows are read again only after a crash.</para>
/// <para>The <see cref="Subleaves"/> change and are saved together with the leaves.</para>
/// <para>The store's log thread updates the leaves, not the storage actor, because only on that thread do the leaves always match exactly
/// one sequence number.</para>
/// <para>Thread-safe. The lock is held while a batch's changes are applied, and while the leaves are copied (8 MiB, 1 to 3 ms) for each
/// memtable flush. Subleaves can double that.</para>
/// </remarks>
internal sealed class LeafTable : INoteKeeper
{
    /// <summary>The leaves are saved after ingesting this much. It bounds the rows that are read again after a crash.</summary>
    private const long UnsavedIngestionBytes = 512 << 20;

    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly Lock _gate = new();
    private readonly Lock _saveLock = new();

    private readonly List<LeafDelta> _deltas = [];
    private readonly Subleaves _subleaves;
    private readonly bool[] _changed;

    /// <summary>The number of ingestions that are being committed in each block.</summary>
    private readonly int[] _ingestions;

    /// <summary>The blocks in the <see cref="DirtyBlocksFile"/>. Replaced under the save lock, and never modified.</summary>
    private volatile bool[] _listed;

    /// <summary>True if the saved leaves mark a block as doubtful only because rows were being ingested into it.</summary>
    private bool _wasSavedDuringIngestion;
    private long _ingestedBytes;
    private bool _isClosed;
    private ulong[] _leaves;
    private bool[] _doubtful;
    private bool _isLoaded;
    private bool _isDropping;
    private bool _isSaved;
    private ulong _savedSequence;
    private ulong _takenSequence;
    private LeafWatch? _watch;
    private int _nextCheck;

    /// <summary>
    /// Creates the leaves of the store in a directory. They are loaded when the store is opened with this object as its
    /// <see cref="INoteKeeper"/>.
    /// </summary>
    public LeafTable(IFileSystem files, string directory, LeafShape shape)
    {
        _files = files;
        _directory = directory;
        Shape = shape;
        _leaves = new ulong[shape.Leaves];
        _subleaves = new Subleaves(shape);
        _doubtful = new bool[shape.Blocks];
        _changed = new bool[shape.Blocks];
        _ingestions = new int[shape.Blocks];
        _listed = new bool[shape.Blocks];
    }

    /// <summary>How the token space is divided into leaves.</summary>
    public LeafShape Shape { get; }

    /// <summary>The sequence number of the last row that the leaves include.</summary>
    public ulong Sequence { get; private set; }

    /// <summary>The number of blocks that may be wrong until they are checked.</summary>
    public int DoubtfulBlocks
    {
        get
        {
            lock (_gate) return _doubtful.Count(isDoubtful => isDoubtful);
        }
    }

    public int SubleafCount
    {
        get
        {
            lock (_gate) return _subleaves.Count;
        }
    }

    /// <inheritdoc cref="Subleaves.Use"/>
    public void Use(SubleafPlan plan)
    {
        lock (_gate) _subleaves.Use(plan);
    }

    /// <inheritdoc cref="Subleaves.Of"/>
    public ulong[] SubleavesOf(int leaf)
    {
        lock (_gate) return _subleaves.Of(leaf, _leaves[leaf]);
    }

    /// <summary>True if a block may be wrong until it is checked, or until an ingestion has ended.</summary>
    public bool IsDoubtful(int block)
    {
        lock (_gate) return _doubtful[block] || _ingestions[block] > 0;
    }

    /// <summary>True if a drop or an ingestion has changed a block since the leaves were saved.</summary>
    public bool IsListed(int block) => _listed[block];

    /// <summary>XORs consecutive leaves, starting at <paramref name="from"/>, into <paramref name="sums"/>.</summary>
    public void AddTo(int from, Span<ulong> sums)
    {
        lock (_gate)
        {
            var leaves = _leaves.AsSpan(from, sums.Length);
            for (var i = 0; i < sums.Length; i++) sums[i] ^= leaves[i];
        }
    }

    /// <summary>
    /// True if a leaf of the block has changed since the last call. Only one caller may use this, because the call resets the mark.
    /// </summary>
    public bool TakeChanged(int block)
    {
        lock (_gate)
        {
            var changed = _changed[block];
            _changed[block] = false;
            return changed;
        }
    }

    /// <inheritdoc/>
    public void Begin(ulong goneSequence)
    {
        lock (_gate)
        {
            if (!_isLoaded) Load();
            _takenSequence = Math.Max(_takenSequence, goneSequence);
            if (_savedSequence >= goneSequence) return;
            DoubtAll();
            Sequence = Math.Max(Sequence, goneSequence);
        }
    }

    /// <inheritdoc/>
    public void Take(ulong lastSequence, ReadOnlySpan<byte> note)
    {
        lock (_gate)
        {
            _takenSequence = lastSequence;
            if (lastSequence <= Sequence) return;
            Sequence = lastSequence;
            // A newer release wrote this note in an unknown format. The rows are correct, so the leaves can be rebuilt from them.
            if (!LeafDeltas.TryRead(note, _deltas)) DoubtAll();
            foreach (var delta in _deltas)
            {
                _watch?.Add(lastSequence, delta);
                Change(delta);
            }
        }
    }

    /// <inheritdoc/>
    public void Keep() => TryKeep();

    /// <summary>Writes the leaves to their file. Returns false if the write fails, in which case the old file stays valid.</summary>
    public bool TryKeep()
    {
        lock (_saveLock)
        {
            if (_isClosed) return false;
            LeafImage image;
            lock (_gate)
            {
                // The file includes rows that the store no longer has: unacknowledged rows were lost in a power failure.
                if (_takenSequence < Sequence)
                {
                    DoubtAll();
                    Sequence = _takenSequence;
                }

                if (_isSaved && _savedSequence == Sequence) return true;
                var copy = ArrayPool<ulong>.Shared.Rent(_leaves.Length);
                _leaves.CopyTo(copy, 0);
                bool[] doubtful = [.. _doubtful.Select((isDoubtful, block) => isDoubtful || _ingestions[block] > 0)];
                var subleaves = _subleaves.Count == 0 ? null : _subleaves.CopyTo(ArrayPool<ulong>.Shared.Rent(_leaves.Length));
                image = new LeafImage(Shape, Sequence, _nextCheck, doubtful, copy) { Subleaves = subleaves };
                (_isSaved, _ingestedBytes) = (true, 0);
                _wasSavedDuringIngestion = _ingestions.AsSpan().ContainsAnyExcept(0);
            }

            try
            {
                LeafFile.Write(_files, _directory, image);
                _savedSequence = image.Sequence;
                if (_listed.Contains(true)) DirtyBlocksFile.Delete(_files, _directory);
                _listed = new bool[Shape.Blocks];
                return true;
            }
            catch (IOException)
            {
                lock (_gate) _isSaved = false;
                return false;
            }
            finally
            {
                ArrayPool<ulong>.Shared.Return(image.Leaves);
                if (image.Subleaves is not null) ArrayPool<ulong>.Shared.Return(image.Subleaves.Hashes);
            }
        }
    }

    /// <inheritdoc/>
    public void Dropping(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        // Rows that sort after the records, such as hints, belong to no leaf.
        if (from.Span.SequenceCompareTo(RowKey.End) >= 0) return;
        var (first, last) = (BlockOf(PaddedTokenOf(from.Span)), BlockOf(LastTokenBefore(until.Span)));
        lock (_gate)
        {
            for (var block = first; block <= last; block++) _doubtful[block] = true;
            (_isDropping, _isSaved, _watch) = (true, false, null);
        }

        AddToList(first, last);
    }

    /// <inheritdoc/>
    public void Dropped()
    {
        lock (_gate) _isDropping = false;
    }

    /// <summary>
    /// Call before committing an ingestion. Unless this throws, call <see cref="Ingested"/> or <see cref="IngestionFailed"/> afterward.
    /// </summary>
    /// <exception cref="IOException">The blocks cannot be marked durably.</exception>
    public void Ingesting(TokenRange tokens)
    {
        var (first, last) = (BlockOf(tokens.First), BlockOf(tokens.Last));
        lock (_gate)
        {
            for (var block = first; block <= last; block++) _ingestions[block]++;
            if (_watch?.Block >= first && _watch.Block <= last) _watch = null;
            _isSaved = false;
        }

        try
        {
            AddToList(first, last);
        }
        catch
        {
            lock (_gate) EndIngestion(tokens, isDoubtful: false);
            throw;
        }
    }

    /// <summary>Adds the rows of a committed ingestion. Occasionally saves the leaves on the calling thread.</summary>
    /// <param name="tokens">The range passed to <see cref="Ingesting"/>.</param>
    /// <param name="deltas">The hashes of the rows that became visible.</param>
    /// <param name="bytes">The size of the rows.</param>
    public void Ingested(TokenRange tokens, IEnumerable<LeafDelta> deltas, long bytes)
    {
        lock (_gate)
        {
            foreach (var delta in deltas) Change(delta);
            EndIngestion(tokens, isDoubtful: false);
            _ingestedBytes += bytes;
            if (_ingestedBytes < UnsavedIngestionBytes) return;
        }

        TryKeep();
    }

    /// <summary>Ends an ingestion that may or may not have been committed, but no longer can be.</summary>
    public void IngestionFailed(TokenRange tokens)
    {
        lock (_gate) EndIngestion(tokens, isDoubtful: true);
    }

    /// <summary>
    /// Call after the store is closed. Saves the leaves if a drop or an ingestion has changed them, so that the next start reads no
    /// rows, and so that a release which ignores the list finds correct leaves.
    /// </summary>
    public void Close()
    {
        lock (_saveLock)
        {
            if (_listed.Contains(true) || _wasSavedDuringIngestion) TryKeep();
            _isClosed = true;
        }
    }

    /// <summary>The first doubtful block that the caller does not skip. Null if there is none, or while a range is being dropped.</summary>
    public int? NextDoubtful(Func<int, bool> isSkipped)
    {
        lock (_gate)
        {
            for (var block = 0; block < _doubtful.Length && !_isDropping; block++)
            {
                if (_doubtful[block] && _ingestions[block] == 0 && !isSkipped(block)) return block;
            }

            return null;
        }
    }

    /// <summary>The first block that lacks planned subleaves, can be checked now and is not skipped. Null if there is none.</summary>
    public int? NextUndivided(Func<int, bool> isSkipped)
    {
        lock (_gate) return _isDropping ? null : _subleaves.NextMissing(block => _ingestions[block] > 0 || isSkipped(block));
    }

    /// <summary>The next block for the periodic check. The order is cyclic and continues after a restart.</summary>
    public int NextInTurn()
    {
        lock (_gate)
        {
            var block = _nextCheck;
            _nextCheck = (block + 1) % Shape.Blocks;
            return block;
        }
    }

    /// <summary>
    /// Starts recording a block's changes, so that it can be checked against its rows. Returns null while a range is being dropped, or
    /// while rows are being ingested into the block.
    /// </summary>
    public LeafWatch? Watch(int block)
    {
        lock (_gate)
        {
            if (_isDropping || _ingestions[block] > 0) return null;
            var leaves = _leaves.AsSpan(block * Shape.BlockLeaves, Shape.BlockLeaves).ToArray();
            return _watch = new LeafWatch(Shape, block, Sequence, leaves, _subleaves.PlannedBitsOf(block));
        }
    }

    /// <summary>Tells a watch from which snapshot the rows are read. Returns false if the watch was canceled.</summary>
    /// <param name="watch">The watch.</param>
    /// <param name="sequence">The sequence number of the last row to include; not below <see cref="LeafWatch.Sequence"/>.</param>
    public bool TryUseSnapshot(LeafWatch watch, ulong sequence)
    {
        lock (_gate)
        {
            if (_watch != watch) return false;
            watch.UseSnapshot(sequence);
            return true;
        }
    }

    /// <summary>Corrects a watched block whose rows have been added, replaces its subleaves, and clears its doubtful mark.</summary>
    /// <returns>The number of leaves that were wrong; null if the watch was canceled, in which case nothing changes.</returns>
    public int? Correct(LeafWatch watch)
    {
        lock (_gate)
        {
            if (_watch != watch) return null;
            _watch = null;
            var wrong = 0;
            var errors = watch.Errors;
            for (var i = 0; i < errors.Length; i++)
            {
                if (errors[i] == 0) continue;
                wrong++;
                Change(watch.Leaves.From + i, errors[i]);
            }

            var subleaves = watch.CurrentSubleaves();
            if (subleaves.Length > 0) _subleaves.Replace(watch.Block, subleaves);
            if (wrong > 0 || subleaves.Length > 0 || _doubtful[watch.Block]) _isSaved = false;
            _doubtful[watch.Block] = false;
            return wrong;
        }
    }

    /// <summary>Cancels a watch.</summary>
    public void Abandon(LeafWatch watch)
    {
        lock (_gate)
        {
            if (_watch == watch) _watch = null;
        }
    }

    private void Change(LeafDelta delta)
    {
        Change(Shape.LeafOf(delta.Token), delta.Hash);
        if (delta.SelectsSubleaf) _subleaves.Change(delta.Token, delta.Hash);
    }

    private void Change(int leaf, ulong delta)
    {
        _leaves[leaf] ^= delta;
        _changed[leaf / Shape.BlockLeaves] = true;
    }

    private void Load()
    {
        _isLoaded = true;
        _listed = DirtyBlocksFile.Read(_files, _directory, Shape);
        if (LeafFile.Read(_files, _directory, Shape) is not { } image)
        {
            // Ingested tables have no sequence numbers that would reveal a gap in the notes.
            if (_listed.Contains(true) || _files.ListFiles(_directory).Any(name => name.EndsWith(".sst", StringComparison.Ordinal)))
                DoubtAll();
            return;
        }

        (_leaves, _nextCheck) = (image.Leaves, image.NextCheck);
        _doubtful = [.. image.Doubtful.Zip(_listed, (isDoubtful, isListed) => isDoubtful || isListed)];
        if (image.Subleaves is not null) _subleaves.Load(image.Subleaves);
        Array.Fill(_changed, true);
        Sequence = _savedSequence = image.Sequence;
        _isSaved = !_listed.Contains(true);
    }

    /// <summary>Durably lists blocks. They are already marked in memory, so a concurrent save records them as doubtful.</summary>
    private void AddToList(int first, int last)
    {
        lock (_saveLock)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            bool[] listed = [.. _listed.Select((isListed, block) => isListed || (block >= first && block <= last))];
            if (listed.AsSpan().SequenceEqual(_listed)) return;
            DirtyBlocksFile.Write(_files, _directory, Shape, listed);
            _listed = listed;
        }
    }

    private void EndIngestion(TokenRange tokens, bool isDoubtful)
    {
        for (var block = BlockOf(tokens.First); block <= BlockOf(tokens.Last); block++)
        {
            _ingestions[block]--;
            _doubtful[block] |= isDoubtful;
        }

        _isSaved = false;
    }

    private void DoubtAll()
    {
        Array.Fill(_doubtful, true);
        (_isSaved, _watch) = (false, null);
    }

    private int BlockOf(Token token) => Shape.LeafOf(token) / Shape.BlockLeaves;

    /// <summary>The highest token that a record below an exclusive bound can have.</summary>
    private static Token LastTokenBefore(ReadOnlySpan<byte> until)
    {
        if (until.IsEmpty) return new Token(ulong.MaxValue);
        var token = PaddedTokenOf(until);
        return until.Length > RowKey.TokenBytes || token.Value == 0 ? token : new Token(token.Value - 1);
    }

    private static Token PaddedTokenOf(ReadOnlySpan<byte> rowKey)
    {
        Span<byte> token = stackalloc byte[RowKey.TokenBytes];
        rowKey[..Math.Min(rowKey.Length, token.Length)].CopyTo(token);
        return RowKey.TokenOf(token);
    }
}
