using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The last step of an exchange. For tokens that differ: fetch the peer's records, merge them, store the result here if it is new here, and send
/// it to the peer if it is new there.
/// </summary>
/// <remarks>
/// A record that is newer at the peer travels once, and so does one that only one side has. A record that is older at the peer is fetched in
/// vain. Concurrent ones travel in both directions. Of a strong key, the record with the higher ballot goes to the other side, and nothing is merged. A
/// record that cannot be read, fetched or stored is left out and does not hold up the others; <see cref="Withheld"/> says why.
/// </remarks>
/// <param name="near">This node.</param>
/// <param name="askFar">Sends a request to the peer, counted and at the limited rate.</param>
/// <param name="range">The partition.</param>
/// <param name="mode">The direction in which records go.</param>
/// <param name="cancellation">Ends it early.</param>
internal sealed class RecordRepair(
    INearSide near, Func<RepairRequest, Task<ReplicaReply>> askFar, RepairRange range, ExchangeMode mode, CancellationToken cancellation)
{
    private readonly RowBundle _toStore = new();
    private readonly RowBundle _toSend = new();
    private PurgeView _purge;

    /// <summary>Deleted records that only one side has, during a purge. They do not count as a difference.</summary>
    private int _equalToNone;

    /// <summary>How many records were left out, and why the first of them was.</summary>
    private int _withheld;
    private ReplicaRefusal? _because;

    /// <summary>Why some records still differ; null if none was left out.</summary>
    public ReplicaRefusal? Withheld => _withheld == 0 ? null : _because! with { Detail = $"{_withheld} records cannot be brought over; the first: {_because!.Detail}" };

    /// <summary>Makes the records of tokens equal on both sides. What was sent and fetched is durable when it completes.</summary>
    /// <param name="wanted">Tokens under which the peer has a record that this node lacks, ascending.</param>
    /// <param name="offered">Tokens under which this node has a record that the peer lacks, ascending.</param>
    /// <returns>How many of the tokens do not count as different, because during a purge a deleted record equals none.</returns>
    public async Task<int> RepairAsync(ImmutableArray<ulong> wanted, ImmutableArray<ulong> offered)
    {
        // Before any record is read here, so that records are not sent with a purge number higher than the one they were read under.
        _purge = near.PurgeOf(range);
        _equalToNone = 0;
        // Slices keep the set of fetched row keys small.
        ulong[] tokens = [.. wanted.Union(offered).Order()];
        foreach (var slice in tokens.Chunk(RecordQuery.MaximumTokens))
        {
            var fetched = new HashSet<ReadOnlyMemory<byte>>(RowKeys.Instance);
            await FetchAsync([.. slice.Where(token => wanted.BinarySearch(token) >= 0)], fetched).ConfigureAwait(false);
            if (mode == ExchangeMode.Pull) continue;
            await SendOthersAsync([.. slice.Where(token => offered.BinarySearch(token) >= 0)], fetched).ConfigureAwait(false);
        }

        await StoreAsync().ConfigureAwait(false);
        await SendAsync().ConfigureAwait(false);
        return _equalToNone;
    }

    /// <summary>
    /// Fetches the peer's records of tokens and merges them with this node's. Adds their row keys to <paramref name="fetched"/>, except those of records
    /// that this node must send.
    /// </summary>
    private async Task FetchAsync(ImmutableArray<ulong> tokens, HashSet<ReadOnlyMemory<byte>> fetched)
    {
        ReadOnlyMemory<byte> after = default;
        for (var isEnd = tokens.IsEmpty; !isEnd;)
        {
            var reply = await askFar(new RecordQuery(range, tokens, after, RecordQuery.MaximumLimitBytes) { PurgeNumber = _purge.Number }).ConfigureAwait(false);
            if (RowDelivery.IsOfContent(reply))
            {
                await InHalvesAsync(tokens, (ReplicaRefusal)reply, some => FetchAsync(some, fetched)).ConfigureAwait(false);
                return;
            }

            var page = PartitionExchange.Expect<ReplicaRows>(reply);
            isEnd = page.IsEnd || page.Rows.IsEmpty;
            if (page.Rows.IsEmpty) break;
            after = page.Rows[^1].RowKey;
            if (page.Rows.Any(row => !RowKey.IsRecord(row.RowKey.Span))) throw Unreadable("the peer sent a row that is no record");
            var held = await near.ReadAsync([.. page.Rows.Select(row => row.RowKey)], cancellation).ConfigureAwait(false);
            for (var i = 0; i < page.Rows.Length; i++)
            {
                if (Take(page.Rows[i], held[i], page.PurgeNumber)) fetched.Add(page.Rows[i].RowKey);
                if (_toStore.IsFull) await StoreAsync().ConfigureAwait(false);
                if (_toSend.IsFull) await SendAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Handles tokens whose records could not be had together: asks again for each half, and leaves out a single record that cannot be had.
    /// </summary>
    private async Task InHalvesAsync(ImmutableArray<ulong> tokens, ReplicaRefusal refusal, Func<ImmutableArray<ulong>, Task> ask)
    {
        if (tokens.Length == 1)
        {
            Withhold(refusal);
            return;
        }

        await ask(tokens[..(tokens.Length / 2)]).ConfigureAwait(false);
        await ask(tokens[(tokens.Length / 2)..]).ConfigureAwait(false);
    }

    private void Withhold(ReplicaRefusal refusal)
    {
        if (_withheld++ == 0) _because = refusal;
    }

    /// <summary>Handles a record of the peer. False if this node's own record is to be sent in its place.</summary>
    private bool Take(ReplicaRow row, Record? held, ulong purgeNumber)
    {
        Record theirs;
        try
        {
            theirs = RecordCodec.Decode(row.Record);
        }
        catch (InvalidDataException e)
        {
            throw Unreadable(e.Message);
        }

        if (held is null && IsBeingPurged(theirs))
        {
            _equalToNone++;
            return true;
        }

        if (held is not null && (RegisterCodec.RankOf(theirs), RegisterCodec.RankOf(held)) is var (theirRank, ownRank) && theirRank != ownRank)
        {
            // If the key is ordinary again, the side with the older register may have ordinary writes that the other lacks.
            if (theirRank > ownRank || (theirRank > 0 && !held.Vector.Descends(theirs.Vector))) _toStore.Add(row, purgeNumber);
            return theirRank > ownRank && (ownRank == 0 || theirs.Vector.Descends(held.Vector));
        }

        var key = RowKey.KeyOf(row.RowKey).Span;
        var merged = held is null ? theirs : Record.Merge(held, theirs);
        var hash = merged.Hash(key);
        if (hash != held?.Hash(key)) _toStore.Add(row, purgeNumber);
        if (mode != ExchangeMode.Both || hash == theirs.Hash(key)) return true;
        _toSend.Add(new ReplicaRow(row.RowKey, RecordCodec.Encode(merged)), Math.Min(purgeNumber, _purge.Number));
        return true;
    }

    /// <summary>True if a record must not be sent to a side that has none: during a purge the owners remove deleted records one after the other.</summary>
    private bool IsBeingPurged(Record record) => _purge.IsOpen && record.IsGone(_purge.ExpiredBy);

    /// <summary>Sends this node's records of tokens, except those that were merged with the peer's.</summary>
    private async Task SendOthersAsync(ImmutableArray<ulong> tokens, HashSet<ReadOnlyMemory<byte>> merged)
    {
        ReadOnlyMemory<byte> after = default;
        for (var isEnd = tokens.IsEmpty; !isEnd;)
        {
            var reply = await near.AskAsync(new RecordQuery(range, tokens, after, RecordQuery.MaximumLimitBytes), cancellation).ConfigureAwait(false);
            if (RowDelivery.IsOfContent(reply))
            {
                await InHalvesAsync(tokens, (ReplicaRefusal)reply, some => SendOthersAsync(some, merged)).ConfigureAwait(false);
                return;
            }

            var page = PartitionExchange.Expect<ReplicaRows>(reply);
            isEnd = page.IsEnd || page.Rows.IsEmpty;
            if (!page.Rows.IsEmpty) after = page.Rows[^1].RowKey;
            foreach (var row in page.Rows.Where(row => !merged.Contains(row.RowKey)))
            {
                // In the mode Give the peer asks for records of which it may have other versions. Otherwise a record that was not fetched from it
                // is one that it lacks.
                if (mode == ExchangeMode.Both && _purge.IsOpen && IsBeingPurged(RecordCodec.Decode(row.Record)))
                {
                    _equalToNone++;
                    continue;
                }

                _toSend.Add(row, page.PurgeNumber);
                if (_toSend.IsFull) await SendAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task StoreAsync()
    {
        if (_toStore.IsEmpty) return;
        PartitionExchange.Expect<ReplicaStored>(await RowDelivery.SendAsync(
            _toStore.Take(range), push => near.AskAsync(push, cancellation), (_, refusal) => Withhold(refusal)).ConfigureAwait(false));
    }

    private async Task SendAsync()
    {
        if (_toSend.IsEmpty) return;
        PartitionExchange.Expect<ReplicaStored>(await RowDelivery.SendAsync(
            _toSend.Take(range), askFar, (_, refusal) => Withhold(refusal)).ConfigureAwait(false));
    }

    private static RepairException Unreadable(string detail) => new(new ReplicaRefusal(RefusalReason.Unreadable, detail));

    /// <summary>Compares row keys by content. The token at the beginning is a hash already.</summary>
    private sealed class RowKeys : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static RowKeys Instance { get; } = new();

        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> rowKey) => RowKey.TokenOf(rowKey.Span).GetHashCode();
    }

    /// <summary>Rows to be sent in one message.</summary>
    private sealed class RowBundle
    {
        private ImmutableArray<ReplicaRow>.Builder _rows = ImmutableArray.CreateBuilder<ReplicaRow>();
        private long _bytes;
        private ulong _purgeNumber = ulong.MaxValue;

        public bool IsEmpty => _rows.Count == 0;

        /// <summary>True if the message is about as long as a full answer. Only a single large record can make it much longer.</summary>
        public bool IsFull => _bytes >= RecordQuery.MaximumLimitBytes || _rows.Count == RecordPush.MaximumRows;

        public void Add(ReplicaRow row, ulong purgeNumber)
        {
            _rows.Add(row);
            _purgeNumber = Math.Min(_purgeNumber, purgeNumber);
            _bytes += row.RowKey.Length + row.Record.Length;
        }

        public RecordPush Take(RepairRange range)
        {
            var push = new RecordPush(range, _rows.ToImmutable()) { PurgeNumber = _purgeNumber };
            _rows = ImmutableArray.CreateBuilder<ReplicaRow>();
            (_bytes, _purgeNumber) = (0, ulong.MaxValue);
            return push;
        }
    }
}
