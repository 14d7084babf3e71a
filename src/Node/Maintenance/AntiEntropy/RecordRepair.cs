using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The last step of an exchange. For each differing token, fetches the peer's records, merges them with the local ones, and writes the
/// result to each side that lacks it.
/// </summary>
/// <remarks>
/// A record that is newer on the peer, or exists on only one side, crosses the network once. A record that is older on the peer is fetched
/// unnecessarily. Concurrent records travel in both directions. Strong keys are not merged: the record with the higher ballot is copied to
/// the other side. A record that cannot be read, fetched or stored is skipped without blocking the others, and <see cref="Withheld"/>
/// reports why.
/// </remarks>
/// <param name="local">This node.</param>
/// <param name="sendRemote">Sends a request to the peer, with accounting and rate limiting.</param>
/// <param name="range">The partition.</param>
/// <param name="mode">The direction in which to send records.</param>
/// <param name="cancellation">Cancels the repair.</param>
internal sealed class RecordRepair(
    ILocalSide local, Func<RepairRequest, Task<ReplicaReply>> sendRemote, RepairRange range, ExchangeMode mode,
    CancellationToken cancellation)
{
    private readonly RowBundle _toStore = new();
    private readonly RowBundle _toSend = new();
    private PurgeView _purge;

    /// <summary>Deleted records that only one side has, during a purge. They do not count as a difference.</summary>
    private int _equalToNone;

    /// <summary>How many records were skipped, and the reason for the first one.</summary>
    private int _withheld;
    private ReplicaRefusal? _firstError;

    /// <summary>Why some records still differ; null if none was skipped.</summary>
    public ReplicaRefusal? Withheld => _withheld == 0
        ? null
        : _firstError! with { Detail = $"{_withheld} records could not be transferred; first error: {_firstError!.Detail}" };

    /// <summary>Reconciles the records for the given tokens. All transferred records are durable when the task completes.</summary>
    /// <param name="wanted">Tokens for which the peer has a record that this node lacks, ascending.</param>
    /// <param name="offered">Tokens for which this node has a record that the peer lacks, ascending.</param>
    /// <returns>How many tokens do not count as differences, because during a purge a tombstone equals a missing record.</returns>
    public async Task<int> RepairAsync(ImmutableArray<ulong> wanted, ImmutableArray<ulong> offered)
    {
        // Read the purge number first, so that no record is sent with a higher number than the one it was read under.
        _purge = local.PurgeOf(range);
        _equalToNone = 0;
        // Slices keep the set of fetched row keys small.
        ulong[] tokens = [.. wanted.Union(offered).Order()];
        foreach (var slice in tokens.Chunk(RecordQuery.MaximumTokens))
        {
            var fetched = new HashSet<ReadOnlyMemory<byte>>(KeyComparer.Instance);
            await FetchAsync([.. slice.Where(token => wanted.BinarySearch(token) >= 0)], fetched).ConfigureAwait(false);
            if (mode == ExchangeMode.Pull) continue;
            await SendOthersAsync([.. slice.Where(token => offered.BinarySearch(token) >= 0)], fetched).ConfigureAwait(false);
        }

        await StoreAsync().ConfigureAwait(false);
        await SendAsync().ConfigureAwait(false);
        return _equalToNone;
    }

    /// <summary>
    /// Fetches the peer's records of tokens and merges them with this node's. Adds their row keys to <paramref name="fetched"/>, except
    /// those of records that this node must send.
    /// </summary>
    private async Task FetchAsync(ImmutableArray<ulong> tokens, HashSet<ReadOnlyMemory<byte>> fetched)
    {
        ReadOnlyMemory<byte> after = default;
        for (var isEnd = tokens.IsEmpty; !isEnd;)
        {
            var reply = await sendRemote(
                new RecordQuery(range, tokens, after, RecordQuery.MaximumLimitBytes) { PurgeNumber = _purge.Number }).ConfigureAwait(false);
            if (RowDelivery.IsContentError(reply))
            {
                await InHalvesAsync(tokens, (ReplicaRefusal)reply, some => FetchAsync(some, fetched)).ConfigureAwait(false);
                return;
            }

            var page = PartitionExchange.Expect<ReplicaRows>(reply);
            isEnd = page.IsEnd || page.Rows.IsEmpty;
            if (page.Rows.IsEmpty) break;
            after = page.Rows[^1].RowKey;
            if (page.Rows.Any(row => !RowKey.IsRecord(row.RowKey.Span))) throw Unreadable("the peer sent a row that is not a record");
            var held = await local.ReadAsync([.. page.Rows.Select(row => row.RowKey)], cancellation).ConfigureAwait(false);
            for (var i = 0; i < page.Rows.Length; i++)
            {
                if (Take(page.Rows[i], held[i], page.PurgeNumber)) fetched.Add(page.Rows[i].RowKey);
                if (_toStore.IsFull) await StoreAsync().ConfigureAwait(false);
                if (_toSend.IsFull) await SendAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Handles a batch whose records could not be read together: retries each half, and skips a single unreadable record.
    /// </summary>
    private async Task InHalvesAsync(ImmutableArray<ulong> tokens, ReplicaRefusal refusal, Func<ImmutableArray<ulong>, Task> request)
    {
        if (tokens.Length == 1)
        {
            Withhold(refusal);
            return;
        }

        await request(tokens[..(tokens.Length / 2)]).ConfigureAwait(false);
        await request(tokens[(tokens.Length / 2)..]).ConfigureAwait(false);
    }

    private void Withhold(ReplicaRefusal refusal)
    {
        if (_withheld++ == 0) _firstError = refusal;
    }

    /// <summary>Handles one of the peer's records. Returns false if the local record should be sent to the peer instead.</summary>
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

        if (held is not null && (RegisterCodec.RankOf(theirs), RegisterCodec.RankOf(held)) is var (theirRank, ownRank)
            && theirRank != ownRank)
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

    /// <summary>True if a record must not be sent to a side that lacks it, because that owner may have just purged it.</summary>
    private bool IsBeingPurged(Record record) => _purge.IsOpen && record.IsGone(_purge.ExpiredBy);

    /// <summary>Sends this node's records of tokens, except those that were merged with the peer's.</summary>
    private async Task SendOthersAsync(ImmutableArray<ulong> tokens, HashSet<ReadOnlyMemory<byte>> merged)
    {
        ReadOnlyMemory<byte> after = default;
        for (var isEnd = tokens.IsEmpty; !isEnd;)
        {
            var reply = await local.AskAsync(new RecordQuery(range, tokens, after, RecordQuery.MaximumLimitBytes), cancellation)
                .ConfigureAwait(false);
            if (RowDelivery.IsContentError(reply))
            {
                await InHalvesAsync(tokens, (ReplicaRefusal)reply, some => SendOthersAsync(some, merged)).ConfigureAwait(false);
                return;
            }

            var page = PartitionExchange.Expect<ReplicaRows>(reply);
            isEnd = page.IsEnd || page.Rows.IsEmpty;
            if (!page.Rows.IsEmpty) after = page.Rows[^1].RowKey;
            foreach (var row in page.Rows.Where(row => !merged.Contains(row.RowKey)))
            {
                // In Give mode, the peer may hold other versions of the records that it requests. In other modes, a record that was not
                // fetched from the peer is missing there.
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

    private Task StoreAsync() => DeliverAsync(_toStore, push => local.AskAsync(push, cancellation));

    private Task SendAsync() => DeliverAsync(_toSend, sendRemote);

    private async Task DeliverAsync(RowBundle rows, Func<RecordPush, Task<ReplicaReply>> send)
    {
        if (rows.IsEmpty) return;
        // A pull copies a whole partition, which a full node cannot complete.
        var skipsValues = mode != ExchangeMode.Pull;
        PartitionExchange.Expect<ReplicaStored>(
            await RowDelivery.SendAsync(rows.Take(range), send, (_, refusal) => Withhold(refusal), skipsValues).ConfigureAwait(false));
    }

    private static RefusalException Unreadable(string detail) => new(new ReplicaRefusal(RefusalReason.Unreadable, detail));

    /// <summary>Rows to be sent in one message.</summary>
    private sealed class RowBundle
    {
        private ImmutableArray<ReplicaRow>.Builder _rows = ImmutableArray.CreateBuilder<ReplicaRow>();
        private long _bytes;
        private ulong _purgeNumber = ulong.MaxValue;

        public bool IsEmpty => _rows.Count == 0;

        /// <summary>True if the message has reached the response size limit. Only a single large record can exceed it by much.</summary>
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
