using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Reads the cluster's keys page by page. Rows are returned only after their entire page has arrived. A failed page is retried on the next
/// server.
/// </summary>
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

    /// <summary>Only keys that begin with this text are read; empty for all.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>True to read keys without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>True to skip held leases. An imported lease would become a permanent value that blocks its lock.</summary>
    public bool SkipsLeases { get; init; }

    public long SkippedLeases { get; private set; }

    /// <exception cref="CliException">The prefix is too long, or a page could not be read.</exception>
    public async IAsyncEnumerable<KvRow> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var prefix = Encoding.UTF8.GetBytes(Prefix);
        if (prefix.Length > KeyArgument.LimitBytes)
            throw CliException.Usage($"The prefix exceeds the maximum key length of {KeyArgument.LimitBytes:N0} bytes.");
        string? cursor = null;
        do
        {
            var response = await _client.SendAsync(KvRequest.Page(_pageRows, cursor, Prefix, OmitsValues), _timeout, cancellationToken);
            if (!response.IsSuccess)
                throw response.ToException();
            foreach (var row in SplitLines(response.Body).Select(line => Parse(line, response, OmitsValues)))
            {
                // Nodes of earlier releases include reserved keys and may ignore the prefix.
                if (ReservedKeys.Contains(row.Key) || !row.Key.AsSpan().StartsWith(prefix))
                    continue;
                if (SkipsLeases && row.Versions is [{ ContentType: Acquire.ListedContentType }])
                    SkippedLeases++;
                else
                    yield return row;
            }

            cursor = response.Cursor;
        }
        while (cursor is not null);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> SplitLines(ReadOnlyMemory<byte> body)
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
