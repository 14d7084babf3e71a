using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>
/// One side of an in-memory cluster. It behaves like a coordinator that can reach all owners. Thread-safe.
/// </summary>
internal sealed class MemoryReplica(MemoryCluster cluster, ReplicaId id, bool hasMajority)
{
    private readonly Lock _gate = new();
    private readonly SortedSet<MemoryRow> _rows = [];
    private readonly MemoryResults _results = new();
    private readonly MemoryWaiters _waiters = new(cluster.Time);
    private bool _isClosed;
    private long _lastToken;
    private long _lastChange;

    /// <summary>Wakes up the waiting watches; null if there are none.</summary>
    private TaskCompletionSource? _written;

    /// <summary>Identifies this replica in resume tokens.</summary>
    public Guid Instance { get; } = Guid.NewGuid();

    /// <summary>Handles a request.</summary>
    public ClientReply Handle(IClientRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        lock (_gate)
        {
            if (_isClosed) return NotReady.ClientDisposed;
            if (request is Declare declare) return cluster.Declarations.Handle(declare, hasMajority);
            if (request is MultiRequest several)
                return several.Fault() ?? (ClientReply)new MultiReply([.. several.Requests.Select(HandleOne)]);
            return request is Transact transaction ? Run(transaction) : HandleOne(request);
        }
    }

    /// <summary>Merges another side's rows into this one.</summary>
    public void Merge(MemoryReplica other)
    {
        ImmutableArray<MemoryRow> rows;
        lock (other._gate) rows = [.. other._rows];
        lock (_gate)
        {
            foreach (var row in rows)
            {
                var own = RowOf(row.Key);
                // Unlike a real replica, this one can drop the losers of last-write-wins, because its rules are never replaced.
                var merged = own.Record is null ? row.Record! : Record.Merge(own.Record, row.Record!);
                own.Record = merged.Resolve(cluster.Declarations.PolicyOf(row.Key));
            }

            WakeWatches();
        }
    }

    /// <summary>Makes all further requests fail with <see cref="NotReady"/>.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            WakeWatches();
        }
    }

    /// <summary>The watched keys that have changed or expired after a position, or all those with a value if it is null.</summary>
    /// <exception cref="AkkaKvException">The replica is closed.</exception>
    public MemoryChanges ChangesOf(WatchKeys watch, long? position)
    {
        lock (_gate)
        {
            if (_isClosed) throw new AkkaKvException(NotReady.ClientDisposed);
            var now = cluster.Time.GetUtcNow();
            var rows = _rows.Where(row => row.Key.Span.StartsWith(watch.Key.Span) && (watch.IsPrefix || row.Key.Length == watch.Key.Length))
                .Where(row => watch.Part.Contains(row.Key.Span))
                .OrderBy(row => row.Key, KeyComparer.Instance)
                .ToList();
            List<(WatchEvent, long)> events = [];
            foreach (var row in rows)
            {
                var (record, isDeleted, observed) = (row.Record!, row.Record!.IsDeletedAt(now), row.Observed);
                var isSame = ReferenceEquals(observed.Record, record) || observed.Record?.VersionsHash() == record.VersionsHash();
                var values = record.Versions.Count(version => !version.IsDeletedAt(now));
                if (!isSame || observed.Values != values) row.Observed = (record, values, ++_lastChange);
                if (position is null ? isDeleted : row.Observed.Position <= position) continue;
                WatchEvent change = isDeleted ? new KeyDeleted(row.Key) : new KeyChanged(row.Key, Listed(row, watch.OmitsValues).Row);
                events.Add((change, row.Observed.Position));
            }

            var expiry = rows.SelectMany(row => row.Record!.Versions).Where(version => !version.IsDeletedAt(now))
                .Min(version => version.ExpiresAtUnixMilliseconds);
            _written ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return new(events, _lastChange, expiry is { } end ? DateTimeOffset.FromUnixTimeMilliseconds(end) : null, _written.Task);
        }
    }

    private void WakeWatches()
    {
        _written?.SetResult();
        _written = null;
    }

    private static string Print(VersionVector vector) => vector.ToString(MemoryCluster.NameOf);

    private static string ETagOf(Record record) => record.VersionsHash().ToString("x16", CultureInfo.InvariantCulture);

    private string VersionOf(MemoryRow row, VersionVector? vector = null) =>
        cluster.IsStrong(row.Key) ? row.Revision.ToString(CultureInfo.InvariantCulture) : Print(vector ?? row.Record!.Vector);

    private ClientReply HandleOne(IClientRequest request) =>
        RequestLimits.Validate(request, RequestLimits.DefaultValueBytes)
        ?? RequestLimits.ValidateLevel(request, MemoryCluster.ReplicationFactor, dataCenter: "")
        ?? (request is ClientRequest keyed ? cluster.CheckStrongRules(keyed, hasMajority) : null)
        ?? (request is WriteRequest write && (write is Add || cluster.IsStrong(write.Key))
            ? _results.Once(write, first => CheckStrongConditions(first) ?? Execute(first))
            : Execute(request));

    /// <summary>A strong key has no siblings, so a context is a condition, unless the write has a stricter one.</summary>
    private RequestFailure? CheckStrongConditions(WriteRequest write)
    {
        if (!cluster.IsStrong(write.Key)) return null;
        if (Validate(write, out var context) is { } error) return error;
        _rows.TryGetValue(new MemoryRow(write.Key), out var row);
        var isStale = context is not null && context.PurgeNumber != LiveRevisionOf(row)
            && write.Condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists;
        return Violated(isStale ? new WriteCondition(WriteConditionKind.ETagIs) : write.Condition, row);
    }

    private ClientReply Execute(IClientRequest request) => request switch
    {
        Get get => Read(get),
        Add add => Add(add),
        MergeableUpdate update => cluster.IsStrong(update.Key) ? UpdateStrong(update) : UpdateOrdinary(update),
        Acquire acquire => _waiters.Record(acquire, Acquire(acquire)),
        Release release => _waiters.Record(release, Release(release)),
        Put put when HeldLeaseOf(put.Key) is { } held => held,
        WriteRequest write => Write(write),
        ListKeys list => Page(list),
        IListing listing => PageAtCursor(listing),
        _ => throw new ArgumentException($"A client cannot send a {request.GetType().Name}.", nameof(request)),
    };

    private ClientReply Run(Transact request)
    {
        if (TransactionLimits.Validate(request, RequestLimits.DefaultValueBytes) is { } invalid) return invalid;
        if (!request.Keys.All(cluster.IsStrong))
        {
            return new BadRequest(
                "Transactions need strong keys, but one key is ordinary. Declare its prefix, or pass it to WithStrongPrefixes.");
        }

        if (!hasMajority) return new NotEnoughReplicas(2, 1);
        return _results.Once(request, new MemoryTransaction(cluster.Time, ReadCommitted, key => HeldLeaseOf(key) is not null, Write).Run);
    }

    private KeyRead ReadCommitted(ReadOnlyMemory<byte> key)
    {
        if (!_rows.TryGetValue(new MemoryRow(key), out var row)) return new KeyRead(0);
        if (LiveRevisionOf(row) == 0) return new KeyRead(row.Revision);
        var version = row.Record!.Siblings[0];
        return new KeyRead(row.Revision)
        {
            Value = new StoredValue(version.Value, version.ContentType, version.ExpiresAtUnixMilliseconds),
            FencingToken = (ulong)(LeaseOf(row)?.FencingToken ?? 0),
        };
    }

    private ClientReply Read(Get get)
    {
        if (Validate(get, out _) is { } error) return error;
        var sought = new MemoryRow(get.Key);
        if (!_rows.TryGetValue(sought, out var row)) return new NotFound(ContextOfMissingKey(get));
        return row.Record!.IsDeletedAt(cluster.Time.GetUtcNow())
            ? new NotFound(ContextOf(row))
            : Found(row) with { IsAgreed = get.IsStrict && cluster.IsStrong(get.Key) };
    }

    private ClientReply Acquire(Acquire acquire)
    {
        _rows.TryGetValue(new MemoryRow(acquire.Key), out var row);
        var lease = LeaseOf(row);
        var isOwn = lease?.Holder == acquire.Holder;
        if (acquire.FencingToken != 0 && (!isOwn || lease!.FencingToken != acquire.FencingToken))
            return Violated(new WriteCondition(WriteConditionKind.ETagIs), row)!;
        if (lease is null && row?.Record!.IsDeletedAt(cluster.Time.GetUtcNow()) == false) return new UnfitValue(UnfitValueReason.NoLease);
        var ahead = isOwn ? 0 : _waiters.Ahead(acquire);
        if (!isOwn && HeldLeaseOf(acquire.Key) is { } held) return held with { WaitersAhead = ahead };
        if (ahead > 0) return new LeaseHeld("", TimeSpan.FromMilliseconds(LeaseQueues.SilenceMilliseconds)) { WaitersAhead = ahead };
        var reply = Write(new Put(acquire.Key, UnicodeText.ToUtf8(acquire.Name)) { WriteId = acquire.WriteId });
        if (reply is not Written done) return reply;
        row = RowOf(acquire.Key);
        var token = isOwn ? lease!.FencingToken : cluster.IsStrong(row.Key) ? (long)row.Revision : ++_lastToken;
        row.Lease = new MemoryLease(acquire.Holder, token, acquire.Duration, cluster.Time.GetTimestamp(), row.Record!);
        return new Acquired(token, done.Context, done.ETag, done.Version);
    }

    private ClientReply Release(Release release)
    {
        _rows.TryGetValue(new MemoryRow(release.Key), out var row);
        if (row?.Record!.IsDeletedAt(cluster.Time.GetUtcNow()) != false) return new Deleted(default, "", "");
        return LeaseOf(row)?.Holder == release.Holder
            ? Write(new Delete(release.Key) { WriteId = release.WriteId })
            : Violated(new WriteCondition(WriteConditionKind.ETagIs), row)!;
    }

    /// <summary>The rejection of a request that needs the key's lease to be free; null if it is.</summary>
    private LeaseHeld? HeldLeaseOf(ReadOnlyMemory<byte> key)
    {
        _rows.TryGetValue(new MemoryRow(key), out var row);
        if (LeaseOf(row) is not { } lease) return null;
        var left = lease.Duration - cluster.Time.GetElapsedTime(lease.Since);
        return left > TimeSpan.Zero ? new LeaseHeld(Encoding.UTF8.GetString(Found(row!).Value.Span), left) : null;
    }

    /// <summary>The key's lease, which may have expired; null if it has none.</summary>
    private static MemoryLease? LeaseOf(MemoryRow? row) =>
        row?.Lease is { } lease && lease.Record.VersionsHash() == row.Record!.VersionsHash() ? lease : null;

    private ClientReply Add(Add add)
    {
        _rows.TryGetValue(new MemoryRow(add.Key), out var row);
        var held = row?.Record!.IsDeletedAt(cluster.Time.GetUtcNow()) == false ? Found(row) : null;
        if (held is { Versions.Length: > 1 } || LeaseOf(row) is not null) return new UnfitValue(UnfitValueReason.NoNumber);
        var (sum, unfit) = NumberText.Add(held?.Value, add.By);
        if (unfit is { } reason) return new UnfitValue(reason);
        var reply = Write(new Put(add.Key, NumberText.ToBytes(sum))
        {
            Condition = add.Condition,
            Context = add.Context,
            WriteId = add.WriteId,
            ContentType = held?.Versions[0].ContentType ?? "",
            TimeToLive = held is null ? add.TimeToLive : held.Versions[0].TimeToLive,
            ExpiresAtUnixMilliseconds = held?.Versions[0].ExpiresAtUnixMilliseconds,
        });
        return reply is Written done ? new Added(sum, done.Context, done.ETag, done.Version) : reply;
    }

    private ClientReply UpdateStrong(MergeableUpdate update)
    {
        _rows.TryGetValue(new MemoryRow(update.Key), out var row);
        var held = LiveRevisionOf(row) == 0 ? null : Found(row!).Versions[0];
        if (held is null && update.OnlyRemoves) return Protocol.Updated.WithoutValue(update, ContextOfMissingKey(update));
        if (LeaseOf(row) is not null) return new UnfitValue(UnfitValueReason.WrongType);
        var timeToLive = update.KeepsExpiry && held is not null ? null : update.TimeToLive;
        var (json, failure) = MergeableJson.Apply(
            held is null ? null : (held.Value, held.ContentType), update, RequestLimits.DefaultValueBytes);
        if (failure is not null) return failure;
        var reply = Write(new Put(update.Key, json)
        {
            WriteId = update.WriteId,
            ContentType = update.Type.ContentType(),
            TimeToLive = timeToLive ?? held?.TimeToLive,
            ExpiresAtUnixMilliseconds = timeToLive is null ? held?.ExpiresAtUnixMilliseconds : null,
        });
        return reply is Written ? Updated(RowOf(update.Key)) : reply;
    }

    private ClientReply UpdateOrdinary(MergeableUpdate update)
    {
        if (Validate(update, out var context) is { } error) return error;
        _rows.TryGetValue(new MemoryRow(update.Key), out var row);
        var held = row?.Record;
        var written = NextSibling(update, held);
        var now = cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var outcome = new MergeableWrite
        {
            Update = update with { WriteId = written.WriteId },
            Dot = written.Dot,
            Timestamp = written.Timestamp,
            Now = now,
            ValueBytesLimit = RequestLimits.DefaultValueBytes,
            Context = context?.Vector,

            // Write IDs have the time of the system clock, which cannot be compared with that of another.
            ForgottenUpTo = cluster.Time == TimeProvider.System ? UpdateHistory.ForgottenIn(held, update.Type, now) : 0,
        }.Apply(held);
        if (outcome.Failure is { } failure) return failure;

        written = outcome.ApplyTo(written with { ContentType = update.Type.ContentType() });
        row ??= RowOf(update.Key);
        row.Record = Record.Supersede(held, held?.Vector ?? VersionVector.Empty, default, written);
        WakeWatches();
        return written.IsDeletedAt(cluster.Time.GetUtcNow()) ? Protocol.Updated.WithoutValue(update, ContextOf(row)) : Updated(row);
    }

    private Updated Updated(MemoryRow row)
    {
        var found = Found(row);
        return new Updated(found.Versions[0].Value, found.Context, found.ETag, found.Version);
    }

    private Sibling NextSibling(WriteRequest request, Record? held)
    {
        var actor = new VersionActor(id, 1);
        return new Sibling
        {
            Dot = new Dot(actor, (held?.Vector.CounterOf(actor) ?? 0) + 1),
            WriteId = request.WriteId ?? cluster.WriteIds.Next(),
            Timestamp = cluster.Clock.Next(held?.LatestTimestamp ?? default),
        };
    }

    private ClientReply Write(WriteRequest request)
    {
        if (Validate(request, out var context) is { } error) return error;
        _rows.TryGetValue(new MemoryRow(request.Key), out var row);
        var (held, put) = (row?.Record, request as Put);
        // The context of a strong key is only a condition, which has been checked.
        if (cluster.IsStrong(request.Key)) context = null;
        if (request.Condition.Kind == WriteConditionKind.DoesNotExist && ContextSeal.CoversNothing(request.Context)) context = null;
        if (held is null && put is null && request.Condition.Kind == WriteConditionKind.None)
            return new Deleted(ContextOfMissingKey(request), "", "");
        var written = NextSibling(request, held) with
        {
            IsTombstone = put is null,
            // Copy the value, because the caller may reuse its memory.
            Value = put?.Value.ToArray() ?? default,
            ContentType = put?.ContentType ?? "",
            ExpiresAtUnixMilliseconds = ExpiryOf(put),
        };

        // A retry must not fail its condition because of its own earlier effect.
        if (held?.Knows(written) != true && Violated(request.Condition, row) is { } violation) return violation;
        var policy = cluster.Declarations.PolicyOf(request.Key);
        var past = PastOf(request, policy, context, held);
        if (put is null && held is not null)
            written = UpdateHistory.Keep(written, held, past, cluster.Time.GetUtcNow().ToUnixTimeMilliseconds());
        var record = held?.Knows(written) == true ? held : Record.Supersede(held, past, context?.OwnDot ?? default, written);
        if (record.Siblings.Length > Record.MaximumSiblings) return new TooManySiblings(held!.Siblings.Length);
        row ??= RowOf(request.Key);
        row.Record = record;
        WakeWatches();
        var unseen = request is { Context.IsEmpty: true, Condition.Kind: WriteConditionKind.None or WriteConditionKind.Exists }
            && policy != ConflictPolicy.LastWriteWins
            ? CountSuperseded(held, record)
            : 0;
        var view = WriterView.Of(record, policy, written with { Dot = default });
        var (token, etag, version) = cluster.IsStrong(request.Key)
            ? (ContextOf(row), ETagOf(record), VersionOf(row))
            : (cluster.Seal.Seal(view.ContextFor(row.Token, 0)), view.ETag, view.Version(vector => VersionOf(row, vector)));
        WriteDone done = put is null ? new Deleted(token, etag, version) : new Written(token, etag, version);
        return done with { UnseenReplaced = unseen, Siblings = view.Siblings };
    }

    /// <summary>The versions that a write supersedes.</summary>
    private VersionVector PastOf(WriteRequest request, ConflictPolicy policy, CausalContext? context, Record? held)
    {
        if (policy == ConflictPolicy.LastWriteWins) return held?.Vector ?? VersionVector.Empty;
        var addsSibling = policy == ConflictPolicy.KeepConcurrent && request is Put { Condition.Kind: WriteConditionKind.None }
            && held?.IsDeletedAt(cluster.Time.GetUtcNow()) == false;
        return context?.Vector ?? (addsSibling ? null : held?.Vector) ?? VersionVector.Empty;
    }

    private ReadOnlyMemory<byte> ContextOfMissingKey(ClientRequest request) =>
        cluster.Seal.Seal(CausalContext.OfMissingKey(Token.Of(request.Key.Span)));

    /// <summary>How many concurrent values a write has superseded; a single one does not count.</summary>
    private int CountSuperseded(Record? held, Record written)
    {
        var now = cluster.Time.GetUtcNow();
        var ended = held?.Versions
            .Count(version => !version.IsDeletedAt(now) && written.Siblings.All(sibling => sibling.Dot != version.Dot)) ?? 0;
        return ended > 1 ? ended : 0;
    }

    private ClientReply PageAtCursor(IListing listing) => ListingCursor.Seal(listing, ListingCursor.Open(listing) switch
    {
        QueryIndex query => Page(query),
        Scan scan => Page(scan),
        _ => ListingCursor.Invalid,
    });

    private ClientReply Page(Scan scan)
    {
        if (MemoryRow.At(scan.Cursor) is not { } from) return ListingCursor.Invalid;
        if (_rows.Max is not { } last || from.CompareTo(last) > 0) return new ScanPage([], default);
        var now = cluster.Time.GetUtcNow();
        var rows = ImmutableArray.CreateBuilder<ScanRow>();
        foreach (var row in _rows.GetViewBetween(from, last))
        {
            if (!row.Key.Span.StartsWith(scan.Prefix.Span) || row.Record!.IsDeletedAt(now)) continue;
            if (rows.Count == scan.Limit) return new ScanPage(rows.ToImmutable(), row.ToCursor());
            rows.Add(new ScanRow(row.Key, Found(row)));
        }

        return new ScanPage(rows.ToImmutable(), default);
    }

    private KeyPage Page(ListKeys list)
    {
        var (range, now) = (KeyBounds.Of(list), cluster.Time.GetUtcNow());
        var rows = _rows.Where(row => range.Contains(row.Key) && !row.Record!.IsDeletedAt(now))
            .OrderBy(row => row.Key, KeyComparer.Instance)
            .Take(list.Limit + 1)
            .ToList();
        var next = rows.Count > list.Limit ? rows[^1].Key : default;
        return new KeyPage([.. rows.Take(list.Limit).Select(row => Listed(row, list.OmitsValues))], next);
    }

    private ClientReply Page(QueryIndex query)
    {
        var index = cluster.Declarations.Indexes.FirstOrDefault(declared => declared.Name == query.Index);
        if (index is null) return query.UnknownIndex;
        var now = cluster.Time.GetUtcNow();
        var rows = _rows.Where(row => index.Covers(row.Key.Span) && !row.Record!.IsDeletedAt(now));
        var page = MemoryQuery.PageOf(query, index.Path, rows.Select(row => Listed(row, omitsValues: false)));
        return query.OmitsValues ? page with { Rows = [.. page.Rows.Select(row => row with { Row = WithoutValues(row.Row) })] } : page;
    }

    private ScanRow Listed(MemoryRow row, bool omitsValues) => new(row.Key, omitsValues ? WithoutValues(Found(row)) : Found(row));

    private static Found WithoutValues(Found found) =>
        found with { Versions = [.. found.Versions.Select(version => version with { Value = default })] };

    private Found Found(MemoryRow row)
    {
        var (record, now) = (row.Record!, cluster.Time.GetUtcNow());
        return new Found(
            [.. record.Versions.Select(version => VersionedValue.Of(version, VersionOf(row, record.VectorOf(version)), now))],
            ContextOf(row), ETagOf(record), VersionOf(row), IsSloppy: false);
    }

    /// <summary>Returns the failure if the condition does not hold, or null.</summary>
    private RequestFailure? Violated(WriteCondition condition, MemoryRow? row)
    {
        var present = row?.Record?.IsDeletedAt(cluster.Time.GetUtcNow()) == false ? row.Record : null;
        var (etag, version) = present is null ? ("", "") : (ETagOf(present), VersionOf(row!));
        return condition.Kind switch
        {
            WriteConditionKind.ETagIs when present is null || condition.Text != etag => new PreconditionFailed(etag, version),
            WriteConditionKind.VersionIs when present is null || condition.Text != version => new VersionMismatch(etag, version),
            WriteConditionKind.Exists when present is null => new PreconditionFailed(etag, version),
            WriteConditionKind.DoesNotExist when present is not null => new PreconditionFailed(etag, version),
            _ => null,
        };
    }

    private BadContext? Validate(ClientRequest request, out CausalContext? context)
    {
        context = null;
        if (request.Context.IsEmpty) return null;
        return cluster.Seal.Open(request.Context, Token.Of(request.Key.Span), out context) switch
        {
            ContextVerdict.Genuine => null,
            ContextVerdict.OtherKey => new BadContext("was issued for another key"),
            _ => new BadContext("is corrupt or was not issued by this cluster"),
        };
    }

    private long? ExpiryOf(Put? put) => put?.TimeToLive is not { } time ? null
        : put.ExpiresAtUnixMilliseconds ?? cluster.Time.GetUtcNow().ToUnixTimeMilliseconds() + (long)Math.Ceiling(time.TotalMilliseconds);

    private ReadOnlyMemory<byte> ContextOf(MemoryRow row) => cluster.Seal.Seal(cluster.IsStrong(row.Key)
        ? new CausalContext(VersionVector.Empty, row.Token, LiveRevisionOf(row))
        : new CausalContext(row.Record!.Vector, row.Token, 0));

    /// <summary>The content of a strong key's context: its revision, or 0 if it has no value.</summary>
    private ulong LiveRevisionOf(MemoryRow? row) => row?.Record?.IsDeletedAt(cluster.Time.GetUtcNow()) == false ? row.Revision : 0;

    private MemoryRow RowOf(ReadOnlyMemory<byte> key)
    {
        if (_rows.TryGetValue(new MemoryRow(key), out var row)) return row;
        row = new MemoryRow(key.ToArray());
        _rows.Add(row);
        return row;
    }
}
