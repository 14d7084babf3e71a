using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Reads the cluster's keys page by page. Rows are returned only after their entire page has arrived. A failed page is retried on the next
/// server.
/// </summary>
/// <remarks>
/// The key indexes can become unavailable in the middle of a listing. The listing then continues as a scan that skips the keys up to the
/// last one returned, so every key still appears once.
/// </remarks>
internal sealed class Exporter
{
    private readonly KvClient _client;
    private readonly int _pageRows;
    private readonly TimeSpan _timeout;

    public Exporter(KvClient client, int pageRows, TimeSpan timeout)
    {
        _client = client;
        _pageRows = pageRows;
        _timeout = timeout;
    }

    public KeyQuery Query { get; init; } = new();

    public ListingOrder Order { get; init; }

    /// <summary>Called with the reason before a listing in key order continues as a scan.</summary>
    public Action<string>? OnScan { get; init; }

    /// <summary>True to skip held leases. An imported lease would become a permanent value that blocks its lock.</summary>
    public bool SkipsLeases { get; init; }

    public long SkippedLeases { get; private set; }

    /// <summary>True if a page of an index query was incomplete.</summary>
    public bool IsIncomplete { get; private set; }

    /// <exception cref="CliException">The prefix is too long, or a page could not be read.</exception>
    public async IAsyncEnumerable<KvRow> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (Encoding.UTF8.GetByteCount(Query.Prefix) > KeyArgument.LimitBytes)
            throw CliException.Usage($"The prefix exceeds the maximum key length of {KeyArgument.LimitBytes:N0} bytes.");
        await foreach (var row in ReadRowsAsync(cancellationToken))
        {
            if (SkipsLeases && row.Versions is [{ ContentType: Acquire.ListedContentType }])
                SkippedLeases++;
            else
                yield return row;
        }
    }

    private async IAsyncEnumerable<KvRow> ReadRowsAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] last = [];
        for (string? cursor = null; Order != ListingOrder.Token;)
        {
            var response = await _client.SendAsync(KvRequest.Page(_pageRows, cursor, Query, inKeyOrder: true), _timeout, cancellationToken);
            if (response.WhyUnordered() is { } reason)
            {
                if (Order == ListingOrder.Key || Query.NeedsIndex)
                    throw new CliException(ExitCode.Unavailable, reason, error: nameof(IndexNotReady));
                OnScan?.Invoke(reason);
                break;
            }

            IsIncomplete |= response.IsIncomplete;
            foreach (var row in RowsOf(response))
            {
                last = row.Key;
                yield return row;
            }

            cursor = response.Cursor;
            if (cursor is null)
                yield break;
        }

        var rest = ScanAsync(cancellationToken).Where(row => row.Key.AsSpan().SequenceCompareTo(last) > 0);
        if (Order == ListingOrder.KeyOrSorted)
            rest = rest.OrderBy(row => row.Key, Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right)));
        await foreach (var row in rest.WithCancellation(cancellationToken))
            yield return row;
    }

    private async IAsyncEnumerable<KvRow> ScanAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? cursor = null;
        do
        {
            var response = await _client.SendAsync(KvRequest.Page(_pageRows, cursor, Query), _timeout, cancellationToken);
            foreach (var row in RowsOf(response))
                yield return row;
            cursor = response.Cursor;
        }
        while (cursor is not null);
    }

    private IEnumerable<KvRow> RowsOf(KvResponse response) => response.IsSuccess
        ? SplitLines(response.Body).Select(line => Parse(line, response, Query.OmitsValues))
        : throw response.ToException();

    public static IEnumerable<ReadOnlyMemory<byte>> SplitLines(ReadOnlyMemory<byte> body)
    {
        while (!body.IsEmpty)
        {
            var feed = body.Span.IndexOf((byte)'\n');
            var line = feed < 0 ? body : body[..feed];
            if (!FileLayout.IsBlank(line.Span))
                yield return line;
            body = feed < 0 ? default : body[(feed + 1)..];
        }
    }

    private static KvRow Parse(ReadOnlyMemory<byte> line, KvResponse response, bool omitsValues)
    {
        try
        {
            return KvRow.Parse(line, omitsValues);
        }
        catch (FormatException exception)
        {
            throw CliException.BadResponse(response.Server, exception);
        }
    }
}
