using System.Net;
using System.Text;

namespace AkkaKv.Cli;

/// <summary><c>delete --prefix</c> and <c>delete --all</c>: lists the keys, asks for confirmation, and deletes what it listed.</summary>
/// <remarks>
/// Each delete is conditional on the ETag from the listing, so a key that was written since is kept, as is any new key. A context alone
/// would not do: under last-write-wins, a delete supersedes every earlier write.
/// </remarks>
/// <param name="client">The connection.</param>
/// <param name="terminal">The streams of the process.</param>
/// <param name="prefix">The prefix; empty for all keys.</param>
/// <param name="timeout">The timeout of each page and of each delete.</param>
internal sealed class PrefixDeletion(KvClient client, Terminal terminal, string prefix, TimeSpan timeout)
{
    private const int PageRows = 1000;
    private const int ShownKeys = 10;
    private const int ConcurrentDeletes = 64;
    private const string AnswerForAll = "delete all";

    private readonly List<byte[]> _firstKeys = [];
    private long _listed;
    private long _deleted;
    private long _changed;

    /// <summary>The write quorum; null for the cluster's default.</summary>
    public string? Quorum { get; init; }

    /// <summary>True to delete without asking.</summary>
    public bool IsConfirmed { get; init; }

    public bool IsJson { get; init; }

    /// <exception cref="CliException">The deletion was not confirmed, or a request failed.</exception>
    public async Task<ExitCode> RunAsync(CancellationToken cancellationToken)
    {
        if (!IsConfirmed && !terminal.InputIsTerminal)
        {
            throw CliException.Usage(
                "This deletion needs confirmation, but standard input is not a terminal.",
                "Check the keys with `akkakv list`, and then pass --yes.");
        }

        // The listing can be larger than memory.
        await using var listing = new SpillStream();
        var locks = await ListAsync(listing, cancellationToken);
        if (_listed > 0 && !IsConfirmed)
            await ConfirmAsync(cancellationToken);
        try
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentDeletes, CancellationToken = cancellationToken };
            await Parallel.ForEachAsync(Listed(listing), options, DeleteAsync);
        }
        catch (Exception error) when (error is CliException or OperationCanceledException && !IsJson)
        {
            terminal.Warn($"Stopped after deleting at least {_deleted:N0} of {Keys(_listed)}. Run the command again to delete the rest.");
            throw;
        }

        Report(locks);
        return _changed == 0 ? ExitCode.Success : ExitCode.Failed;
    }

    private static string Keys(long count) => $"{count:N0} {(count == 1 ? "key" : "keys")}";

    /// <summary>Writes each key and its ETag to a stream. Returns the number of held locks, which are left out.</summary>
    private async Task<long> ListAsync(Stream listing, CancellationToken cancellationToken)
    {
        var keys = new Exporter(client, PageRows, timeout)
        {
            Query = new KeyQuery { Prefix = prefix, OmitsValues = true },
            Order = ListingOrder.Key,
            SkipsLeases = true,
        };
        await using var writer = new BinaryWriter(listing, Encoding.UTF8, leaveOpen: true);
        await foreach (var row in keys.ReadAllAsync(cancellationToken))
        {
            writer.Write7BitEncodedInt(row.Key.Length);
            writer.Write(row.Key);
            writer.Write(row.ETag ?? throw new CliException(ExitCode.Failed, "The listing has no ETags. Nothing was deleted."));
            if (_listed++ < ShownKeys)
                _firstKeys.Add(row.Key);
        }

        return keys.SkippedLeases;
    }

    private IEnumerable<(byte[] Key, string ETag)> Listed(Stream listing)
    {
        listing.Position = 0;
        using var reader = new BinaryReader(listing, Encoding.UTF8, leaveOpen: true);
        for (var index = 0L; index < _listed; index++)
            yield return (reader.ReadBytes(reader.Read7BitEncodedInt()), reader.ReadString());
    }

    private async Task ConfirmAsync(CancellationToken cancellationToken)
    {
        foreach (var key in _firstKeys)
            await terminal.Error.WriteLineAsync("  " + KvJson.Display(key), cancellationToken);
        if (_listed > ShownKeys)
            await terminal.Error.WriteLineAsync($"  ... and {_listed - ShownKeys:N0} more", cancellationToken);
        var question = prefix.Length == 0
            ? $"Delete every key in the cluster ({Keys(_listed)})? This cannot be undone. Type '{AnswerForAll}' to confirm: "
            : $"Delete {Keys(_listed)} with the prefix {KvJson.Display(Encoding.UTF8.GetBytes(prefix))}? This cannot be undone. [y/N] ";
        await terminal.Error.WriteAsync(question, cancellationToken);
        using var reader = new StreamReader(terminal.Input, leaveOpen: true);
        // A read from a terminal cannot be canceled, so Ctrl-C abandons it.
        var answer = (await Task.Run(reader.ReadLine, cancellationToken).WaitAsync(cancellationToken))?.Trim().ToLowerInvariant();
        if (prefix.Length == 0 ? answer != AnswerForAll : answer is not ("y" or "yes"))
            throw new CliException(ExitCode.Failed, "Canceled. Nothing was deleted.", error: "Canceled");
    }

    private async ValueTask DeleteAsync((byte[] Key, string ETag) listed, CancellationToken cancellationToken)
    {
        var request = KvRequest.Delete(listed.Key, Quorum, new WriteConditions(Match: $"\"{listed.ETag}\""))
            .InPrefix(Encoding.UTF8.GetByteCount(prefix));
        var response = await client.SendAsync(request, timeout, cancellationToken);
        // A failed condition without an ETag means that the key no longer has a value.
        if (response is { IsSuccess: true } or { Status: HttpStatusCode.PreconditionFailed, ETag: null, IsNodeError: true })
            Interlocked.Increment(ref _deleted);
        else if (response.Status is HttpStatusCode.PreconditionFailed or HttpStatusCode.Locked)
            Interlocked.Increment(ref _changed);
        else
            throw response.ToException();
    }

    private void Report(long locks)
    {
        if (IsJson)
        {
            terminal.WriteJsonLine(writer =>
            {
                writer.WriteStartObject();
                writer.WriteNumber("deleted", _deleted);
                writer.WriteNumber("changed", _changed);
                writer.WriteNumber("locks", locks);
                writer.WriteEndObject();
            });
            return;
        }

        terminal.WriteLine($"Deleted {Keys(_deleted)}");
        if (_changed > 0)
            terminal.Warn($"Kept {Keys(_changed)} that changed after the listing.", "Run the command again to delete the new values.");
        if (locks > 0)
            terminal.Warn($"Kept {locks:N0} held {(locks == 1 ? "lock" : "locks")}.");
        else if (_listed == 0 && prefix.Length > 0)
            terminal.Warn("No keys match the prefix. Prefixes are case-sensitive and do not support wildcards.");
    }
}
