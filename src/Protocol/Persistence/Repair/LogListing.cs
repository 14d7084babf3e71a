using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>The keys of one log, which may have none.</summary>
/// <param name="kind">The kind of the log.</param>
/// <param name="id">The persistence ID or tag.</param>
/// <param name="keyPrefix">The common prefix of the keys.</param>
internal sealed class ListedLog(string kind, string id, string keyPrefix)
{
    public string Kind => kind;

    public string Id => id;

    public string KeyPrefix => keyPrefix;

    /// <summary>The numbers of the rows, in ascending order.</summary>
    public List<long> Numbers { get; } = [];

    /// <summary>The origin of each row. Only logs of snapshots have it, whose values a repair does not read.</summary>
    public Dictionary<long, KeyOrigin> Origins { get; } = [];

    public bool Exists { get; set; }
}

/// <summary>The logs of one actor.</summary>
internal sealed record ListedActor(ListedLog Events, ListedLog Snapshots, ListedLog Backfills)
{
    public string Id => Events.Id;

    public IEnumerable<ListedLog> Logs => [Events, Snapshots, Backfills];
}

/// <summary>Lists the logs of a journal in key order, holding the keys of only a few logs at a time.</summary>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="scope">Tells the origin of the snapshots.</param>
/// <param name="others">The key prefixes of other journals, whose keys may begin like this one's.</param>
internal sealed class LogListing(PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, IEnumerable<string> others)
{
    private static readonly string[] ActorKinds = [EventLog.Kind, SnapshotLog.Kind, AllEventsIndex.BackfillKind];

    private readonly string[] _nested =
    [
        .. others.Where(other => other.Length > settings.KeyPrefix.Length && other.StartsWith(settings.KeyPrefix, StringComparison.Ordinal))
            .SelectMany(other => ActorKinds.Append(TagIndex.Kind).Append(AllEventsIndex.Kind).Select(kind => $"{other}{kind}/")),
    ];

    /// <summary>The maximum number of <see cref="ListedLog.Numbers"/> of a log. Further rows are not listed.</summary>
    public int NumberLimit { get; init; } = int.MaxValue;

    /// <summary>A log without keys.</summary>
    public ListedLog Empty(string kind, string id) => new(kind, id, $"{settings.KeyPrefix}{kind}/{id}/");

    /// <summary>True if any actor has a log of events.</summary>
    public Task<bool> HasEventsAsync(CancellationToken cancellationToken) => HasKeysAsync(EventLog.Kind, cancellationToken);

    /// <summary>True if there is an index of a tag, or of all events.</summary>
    public async Task<bool> HasIndexesAsync(CancellationToken cancellationToken) =>
        await HasKeysAsync(TagIndex.Kind, cancellationToken).ConfigureAwait(false)
        || await HasKeysAsync(AllEventsIndex.Kind, cancellationToken).ConfigureAwait(false);

    /// <summary>The index of each tag, and then the index of all events.</summary>
    public async IAsyncEnumerable<ListedLog> IndexesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var log in LogsAsync(TagIndex.Kind, cancellationToken).ConfigureAwait(false)) yield return log;
        await foreach (var log in LogsAsync(AllEventsIndex.Kind, cancellationToken).ConfigureAwait(false)) yield return log;
    }

    /// <summary>The snapshots of each actor that has any.</summary>
    public IAsyncEnumerable<ListedLog> SnapshotsAsync(CancellationToken cancellationToken) =>
        LogsAsync(SnapshotLog.Kind, cancellationToken);

    /// <summary>Each actor that has any key. Merges the listings of the three kinds, which have the same order.</summary>
    public async IAsyncEnumerable<ListedActor> ActorsAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var listings = ActorKinds.Select(kind => LogsAsync(kind, cancellationToken).GetAsyncEnumerator(cancellationToken)).ToList();
        try
        {
            var next = new ListedLog?[listings.Count];
            for (var kind = 0; kind < next.Length; kind++) next[kind] = await NextAsync(kind).ConfigureAwait(false);
            while (next.OfType<ListedLog>().Select(log => log.Id).Order(Comparer<string>.Create(CompareEnds)).FirstOrDefault() is { } id)
            {
                var logs = new ListedLog[next.Length];
                for (var kind = 0; kind < next.Length; kind++)
                {
                    var isListed = next[kind]?.Id == id;
                    logs[kind] = isListed ? next[kind]! : Empty(ActorKinds[kind], id);
                    if (isListed) next[kind] = await NextAsync(kind).ConfigureAwait(false);
                }

                yield return new ListedActor(logs[0], logs[1], logs[2]);
            }
        }
        finally
        {
            foreach (var listing in listings) await listing.DisposeAsync().ConfigureAwait(false);
        }

        async Task<ListedLog?> NextAsync(int kind) =>
            await listings[kind].MoveNextAsync().ConfigureAwait(false) ? listings[kind].Current : null;
    }

    /// <summary>Orders logs by the end of their key ranges, which is when a listing completes them.</summary>
    private static int CompareEnds(string left, string right)
    {
        byte[] leftEnd = [.. Encoding.UTF8.GetBytes(left), (byte)'/', 0xFF];
        byte[] rightEnd = [.. Encoding.UTF8.GetBytes(right), (byte)'/', 0xFF];
        return leftEnd.AsSpan().SequenceCompareTo(rightEnd);
    }

    private async Task<bool> HasKeysAsync(string kind, CancellationToken cancellationToken)
    {
        var prefix = UnicodeText.ToUtf8($"{settings.KeyPrefix}{kind}/");
        var page = await requests.ListAsync(prefix, default, requests.Begin(cancellationToken)).ConfigureAwait(false);
        while (page.Rows.IsEmpty && !page.Next.IsEmpty)
            page = await requests.ListAsync(prefix, page.Next, requests.Begin(cancellationToken)).ConfigureAwait(false);
        return !page.Rows.IsEmpty;
    }

    /// <summary>An ID can contain slashes, so the keys of one log can lie between those of another.</summary>
    private async IAsyncEnumerable<ListedLog> LogsAsync(string kind, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var prefix = UnicodeText.ToUtf8($"{settings.KeyPrefix}{kind}/");
        var open = new Stack<ListedLog>();
        ReadOnlyMemory<byte> from = default;
        do
        {
            var page = await requests.ListAsync(prefix, from, requests.Begin(cancellationToken)).ConfigureAwait(false);
            foreach (var (key, found) in page.Rows)
            {
                if (LogKey.Parse(key.Span) is not { } parsed || parsed.PrefixLength <= prefix.Length || !Utf8.IsValid(key.Span)) continue;
                var id = Encoding.UTF8.GetString(key.Span[prefix.Length..(parsed.PrefixLength - 1)]);
                var keyPrefix = Encoding.UTF8.GetString(key.Span[..parsed.PrefixLength]);
                if (_nested.Any(nested => keyPrefix.StartsWith(nested, StringComparison.Ordinal))) continue;

                while (open.TryPeek(out var last) && !keyPrefix.StartsWith(last.KeyPrefix, StringComparison.Ordinal))
                    yield return Completed(open.Pop());
                if (!open.TryPeek(out var current) || current.Id != id) open.Push(Empty(kind, id));
                if (parsed.Number is not { } number || open.Peek().Numbers.Count == NumberLimit) continue;
                open.Peek().Numbers.Add(number);
                if (kind == SnapshotLog.Kind) open.Peek().Origins[number] = scope.OriginOf(key.Span, found, isSnapshot: true);
            }

            from = page.Next;
        }
        while (!from.IsEmpty);

        while (open.Count > 0) yield return Completed(open.Pop());
    }

    private static ListedLog Completed(ListedLog log)
    {
        log.Numbers.Sort();
        log.Exists = true;
        return log;
    }
}
