using System.Buffers;
using System.Collections;
using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The entries that earlier runs of a restore have stored, and that the owners still hold unchanged.</summary>
/// <remarks>The position of an interrupted run only limits the search. An entry is left out only if the cluster confirms it.</remarks>
/// <param name="chain">The backup.</param>
/// <param name="options">Selects the entries.</param>
/// <param name="api">The cluster.</param>
/// <param name="now">The time at which expired keys are judged, in Unix milliseconds. It is the same in every pass.</param>
internal sealed class StoredEntries(BackupChain chain, RestoreOptions options, RestoreApi api, long now)
{
    /// <summary>Bounds the memory if clients have changed many scattered keys. All further entries are sent again.</summary>
    private const int RangeLimit = 1_000_000;

    /// <summary>Bounds the duration of a request in which the node must read the values.</summary>
    private const int RequestBytes = 8 << 20;

    /// <summary>The tokens of a Merkle tree leaf differ in this many bits. A node must read a leaf that two requests share.</summary>
    private const int LeafTokenBits = 44;

    /// <summary>Every candidate in these ranges is confirmed.</summary>
    private readonly List<(ulong First, ulong Last)> _ranges = [];
    private readonly HashSet<Guid> _collections = [];
    private readonly string _run = Guid.NewGuid().ToString("N");
    private bool _isPreviousConfirmed;

    /// <summary>The backup's IDs of the confirmed collections that have pages.</summary>
    public IReadOnlySet<Guid> Collections => _collections;

    /// <summary>The share of the search that is done, from 0 to 1.</summary>
    public double Progress { get; private set; }

    public long Confirmed { get; private set; }

    /// <summary>The entries for which <see cref="TrySkip"/> has returned true.</summary>
    public RestoreTotals Skipped { get; private set; } = new();

    /// <summary>Asks the cluster about the entries in the parts that earlier runs have stored.</summary>
    public async Task FindAsync(IReadOnlyList<RestorePartInfo> parts, CancellationToken cancellation)
    {
        var ends = parts.Select(part => ulong.Parse(part.Position, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)).ToList();
        if (ends[^1] <= options.Span.First) return;
        var searched = options.Span with { Last = Math.Min(options.Span.Last, ends[^1] - 1) };
        List<Candidate> batch = [];
        var batchBytes = 0L;
        await foreach (var entry in chain.ReadAsync(searched.First, searched.Last, cancellation).Where(options.Selects))
        {
            if (RecordOf(entry) is not { } record) continue;
            var isFull = batch.Count >= options.ChunkEntries || batchBytes >= RequestBytes;
            if (batch.Count == ExportedRange.MaximumKnownStates || (isFull && (batch[^1].State.Token ^ entry.Token) >> LeafTokenBits != 0))
            {
                if (!await TryConfirmAsync(batch, cancellation)) return;
                Progress = searched.FractionAt(entry.Token);
                batch.Clear();
                batchBytes = 0;
            }

            var run = parts[ends.FindIndex(end => entry.Token < end)];
            batch.Add(Candidate.Of(entry, record, (uint)run.Id));
            batchBytes += entry.Encoded.Length;
        }

        if (batch.Count > 0) await TryConfirmAsync(batch, cancellation);
    }

    /// <param name="entry">An entry that the options select.</param>
    public bool Contains(BackupEntry entry)
    {
        // Find the last range that begins at or before the token.
        var index = _ranges.BinarySearch((entry.Token, ulong.MaxValue));
        if (index < 0) index = ~index - 1;
        return index >= 0 && entry.Token <= _ranges[index].Last && RecordOf(entry) is not null;
    }

    /// <summary>Like <see cref="Contains"/>, but also counts the entry as the cluster would have.</summary>
    public bool TrySkip(BackupEntry entry)
    {
        if (!Contains(entry)) return false;
        var restored = options.SkipExisting ? 0 : 1;
        var collections = CollectionSelector.HasHead(entry) ? restored : 0;
        Skipped = Skipped.Add(new RestoreChunkResponse { Keys = restored, Existing = 1, Collections = collections }, entry.Encoded.Length);
        return true;
    }

    /// <summary>The record of a candidate. Null for an entry that the cluster must judge: an expired key, or several keys.</summary>
    private Record? RecordOf(BackupEntry entry)
    {
        if (entry.Rows.ToList() is not [var row]) return null;
        var record = RecordCodec.Decode(row.Record);
        return record.IsGone(expiredBy: now) ? null : record;
    }

    /// <summary>Returns false if the search must end.</summary>
    private async Task<bool> TryConfirmAsync(List<Candidate> batch, CancellationToken cancellation)
    {
        var states = new ArrayBufferWriter<byte>(batch.Count * TokenState.Bytes);
        foreach (var candidate in batch) candidate.State.WriteTo(states);
        var response = await api.ConfirmAsync(_run, states.WrittenMemory, cancellation);
        var bits = new BitArray(Convert.FromBase64String(response.Confirmed64));
        foreach (var (index, candidate) in batch.Index())
        {
            var isConfirmed = index < bits.Length && bits[index];
            if (isConfirmed) Add(candidate);
            _isPreviousConfirmed = isConfirmed;
        }

        return _ranges.Count < RangeLimit;
    }

    private void Add(Candidate candidate)
    {
        var token = candidate.State.Token;
        if (_isPreviousConfirmed) _ranges[^1] = (_ranges[^1].First, token);
        else _ranges.Add((token, token));
        if (candidate.Collection != Guid.Empty) _collections.Add(candidate.Collection);
        Confirmed++;
    }

    /// <summary>An entry in the form that the cluster confirms, and its collection's ID if it has pages.</summary>
    private readonly record struct Candidate(TokenState State, Guid Collection)
    {
        public static Candidate Of(BackupEntry entry, Record record, uint restoreId)
        {
            var key = entry.Rows.Single().Key.Span;
            var hash = RestoredValue.HashOf(key, record, restoreId);
            var state = new TokenState(entry.Token, RestoredValue.DigestOf(key, record), hash, Keys: 1, (uint)entry.Encoded.Length);
            return new Candidate(state, record.Versions is [var only] ? CollectionHead.IdOf(only.Value, only.ContentType) : Guid.Empty);
        }
    }
}
