using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Retries a request through brief outages, which would otherwise abort a long-running job.</summary>
internal static class RetryingRequest
{
    /// <summary>Retries stop after this multiple of the request timeout.</summary>
    private const int TimeoutMultiple = 6;

    /// <summary>Reads the pages of a listing or query until the last one, or until they have <paramref name="limit"/> rows.</summary>
    /// <exception cref="AkkaKvException">A page has failed.</exception>
    public static async IAsyncEnumerable<KeyPage> ReadPagesAsync(
        IAkkaKvClient client, IOrderedListing listing, int? limit, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var remaining = limit ?? long.MaxValue;
        var next = ReadOnlyMemory<byte>.Empty;
        do
        {
            var request = listing.PageAt(next, (int)Math.Min(remaining, ListKeys.MaximumLimit));
            var reply = await ReadPageAsync(client, request, isFirst: next.IsEmpty, cancellationToken).ConfigureAwait(false);
            if (reply is not KeyPage page) throw RequestBuilder.ExceptionOf((RequestFailure)reply, null);
            yield return page;
            remaining -= page.Rows.Length;
            next = page.Next;
        }
        while (remaining > 0 && !next.IsEmpty);
    }

    /// <summary>
    /// Retries one page of a listing until its timeout. Pages after the first wait longer for a slow or overloaded cluster, but not
    /// for an outage.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="request">The request for the page.</param>
    /// <param name="isFirst">True for the first page.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    public static async Task<ClientReply> ReadPageAsync(
        IAkkaKvClient client, IListing request, bool isFirst, CancellationToken cancellationToken)
    {
        var timeout = request.Timeout ?? client.Options.Timeout;
        var retries = new RetryLoop(RetryRule.Job, client.Options.TimeProvider);
        var reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
        while (reply is RequestFailure failure)
        {
            // A query usually serves a waiting user, who can ask for incomplete results instead.
            if (request is QueryIndex && failure.IsOutage) return failure;
            var limit = isFirst || failure is NotEnoughReplicas or NotReady ? timeout : TimeoutMultiple * timeout;
            if (!await retries.TryWaitAsync(failure, limit, cancellationToken).ConfigureAwait(false)) return failure;

            var left = retries.Left(limit);
            var isShortened = left < timeout;
            reply = await client.SendAsync(isShortened ? request.WithTimeout(left) : request, cancellationToken).ConfigureAwait(false);
            // The earlier failure names the cause.
            if (isShortened && reply is RequestTimeout) return failure;
        }

        return reply;
    }

    /// <summary>Retries a write until it succeeds, fails permanently, or the time is up. It takes effect once.</summary>
    /// <exception cref="AkkaKvException">The write has failed.</exception>
    public static async Task WriteAsync(IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        var limit = TimeoutMultiple * (write.Timeout ?? client.Options.Timeout);
        var retries = new RetryLoop(RetryRule.Job, client.Options.TimeProvider);
        ClientReply reply;
        do
        {
            (reply, write) = await WriteSender.SendAsync(client, write, cancellationToken).ConfigureAwait(false);
        }
        while (await retries.TryWaitAsync(reply, limit, cancellationToken).ConfigureAwait(false));

        reply = WriteRetries.Report(reply, isUncertain: write is { WriteId.IsRetry: true });
        if (reply is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, write);
    }
}
