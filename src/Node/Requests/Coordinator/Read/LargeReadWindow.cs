using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A client's read that must pass through the <see cref="LargeReadWindow"/>.</summary>
/// <param name="Ticket">Identifies the read at its coordinator.</param>
/// <param name="Request">The request.</param>
/// <param name="Deadline">Monotonic milliseconds.</param>
/// <param name="Bytes">The estimated size of the row, or the largest size of a value if that is unknown.</param>
internal readonly record struct LargeRead(ulong Ticket, IProtocolMessage Request, long Deadline, long Bytes)
{
    /// <summary>Its key, if a response may yet show many siblings; null for a key that is strong or already paced.</summary>
    public Token? UnpacedKey { get; init; }
}

/// <summary>Bounds the size of the rows that one coordinator is reading. Further reads wait, in order. Not thread-safe.</summary>
/// <remarks>
/// <para>Listeners limit their reads by the size of recent responses, which says nothing about the next ones. Without this window, a burst
/// of large reads would make every replica load all of the values at once.</para>
/// <para>A coordinator is nearly always one of the key's replicas, whose store can estimate the size of a row. A small row bypasses the
/// window. The first replica to return the row corrects the estimate, so a slow replica does not fill the window.</para>
/// <para>A burst of reads would copy a record hundreds of times before any response shows its siblings. A key that is not paced therefore
/// gets only <see cref="KeyBytes"/> of the window.</para>
/// </remarks>
/// <param name="limitBytes">The limit. One read is admitted regardless of its size.</param>
/// <param name="waitingLimit">The maximum number of waiting reads.</param>
internal sealed class LargeReadWindow(long limitBytes, int waitingLimit)
{
    public const long KeyBytes = 4 * 1024 * 1024;

    /// <summary>More than a read normally sends, so that requests are forgotten in batches.</summary>
    private const int RequestsPerRead = 16;

    /// <summary>Updates count as one key, because more than <see cref="KeyBytes"/> of their records could fill a replica's lane.</summary>
    public static readonly Token AllUpdates = new(0);

    private readonly Queue<LargeRead> _waiting = new();
    private readonly RunningRequests _unpaced = new();

    /// <summary>The bytes of each running read, by its ticket.</summary>
    private readonly Dictionary<ulong, long> _shares = [];

    /// <summary>The ticket of each request to a replica that will reveal a row's size, by the request's number.</summary>
    private readonly Dictionary<ulong, ulong> _sent = [];

    public long UsedBytes { get; private set; }

    /// <summary>The number of requests to replicas whose responses are still expected.</summary>
    public int SentCount => _sent.Count;

    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>
    /// True for the requests that return a value, and for updates, which copy one however small they are. The other steps of a transaction,
    /// and its reads of hidden keys, must not wait: the reads in the window may be waiting for its intents.
    /// </summary>
    public static bool AppliesTo(ClientRequest request) =>
        request is Get or MergeableUpdate or ReadKey { IsValidation: false } && !TransactionKeys.Contains(request.Key.Span);

    /// <summary>Returns false if too many reads are waiting.</summary>
    public bool TryEnqueue(LargeRead read)
    {
        if (_waiting.Count >= waitingLimit) return false;
        _waiting.Enqueue(read);
        return true;
    }

    /// <summary>Takes the next read if it fits, or if it has expired. <see cref="OnAnswered"/> must follow.</summary>
    public bool TryStart(long now, out LargeRead read)
    {
        if (!_waiting.TryPeek(out read)) return false;
        if (!Fits(read) && now < read.Deadline) return false;
        _waiting.Dequeue();
        if (read.UnpacedKey is { } key) _unpaced.Begin(read.Ticket, key);
        _shares.Add(read.Ticket, read.Bytes);
        UsedBytes += read.Bytes;
        return true;
    }

    /// <summary>Records the number of a read's request to a replica.</summary>
    public void OnSent(ulong ticket, ulong number) => _sent[number] = ticket;

    /// <summary>Sets a read's share to the size of its row, if the response has that row.</summary>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        if (_sent.Count == 0 || !_sent.Remove(number, out var ticket)) return;
        if (RowBytesOf(reply) is not { } bytes || !_shares.TryGetValue(ticket, out var share)) return;
        var needed = bytes < Admission.LargeBytes ? 0 : bytes;
        _shares[ticket] = needed;
        UsedBytes -= share - needed;
    }

    /// <summary>Frees the share of a request that has its response, if it has one.</summary>
    public void OnAnswered(ulong ticket)
    {
        if (_shares.Count == 0 || !_shares.Remove(ticket, out var share)) return;
        _unpaced.End(ticket);
        UsedBytes -= share;
        Invariant.Assert(UsedBytes >= 0);

        if (_sent.Count > RequestsPerRead * _shares.Count) ForgetRequestsOfFinishedReads();
    }

    private bool Fits(in LargeRead read)
    {
        if (read.UnpacedKey is { } key && _unpaced.CountOf(key) * read.Bytes >= KeyBytes) return false;
        return UsedBytes == 0 || UsedBytes + read.Bytes <= limitBytes;
    }

    /// <summary>A replica may never answer, for example if its store restarts or its node hangs.</summary>
    private void ForgetRequestsOfFinishedReads()
    {
        foreach (var (number, ticket) in _sent)
        {
            if (!_shares.ContainsKey(ticket)) _sent.Remove(number);
        }
    }

    private static int? RowBytesOf(ReplicaReply reply) => reply switch
    {
        ReplicaRecord read => read.Record.Length,
        RegisterVote { IsGranted: true } vote => vote.Record.Length,
        _ => null,
    };
}
