using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Runs one attempt of a watch at one node. The sequence consists of batches, and ends with a failure.</summary>
internal delegate IAsyncEnumerable<ClientReply> WatchAttempt(WatchKeys request, CancellationToken cancellationToken);

/// <summary>Joins the attempts of a watch into one sequence. After a transient failure, it resumes from the last token.</summary>
/// <remarks>
/// An outage does not end the watch, even at its start. A wrong address looks the same, so a slow start is logged. Nor does a recreated
/// cluster end it: that rejects the token, and the watch starts over with a <see cref="WatchReset"/>.
/// </remarks>
internal static class ResumingWatch
{
    private const int LongestRetryAfterMilliseconds = 60_000;

    private static readonly Backoff ResumeBackoff = new(25, 2000);

    public static async IAsyncEnumerable<WatchBatch> ReadAsync(
        WatchAttempt attempt, WatchKeys request, AkkaKvOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (RequestLimits.Validate(request, 0) is { } invalid) throw ExceptionOf(invalid, request);
        request = request with { Key = request.Key.ToArray(), Id = "" };
        using var stop = new CancellationTokenSource(options.WatchStartTimeout ?? Timeout.InfiniteTimeSpan, options.TimeProvider);
        using var link = cancellationToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), stop);
        var (retries, isEstablished, isCaughtUp) = (0, false, false);
        var isResetDue = false;
        var started = options.TimeProvider.GetTimestamp();
        var hasWarned = false;
        RequestFailure failure = NotReady.Unreachable("no node started the watch in time");
        while (true)
        {
            var replies = attempt(request, stop.Token).GetAsyncEnumerator(stop.Token);
            await using (replies.ConfigureAwait(false))
            {
                while (await TryMoveNextAsync(replies, stop.Token).ConfigureAwait(false))
                {
                    if (replies.Current is not WatchBatch batch)
                    {
                        failure = (RequestFailure)replies.Current;
                        break;
                    }

                    if (!isEstablished) stop.CancelAfter(Timeout.InfiniteTimeSpan);
                    (request, retries, isEstablished) = (request with { ResumeToken = batch.ResumeToken }, 0, true);
                    if (isResetDue) batch = batch with { Events = batch.Events.Insert(0, new WatchReset(WatchResetReason.ChangesLost)) };
                    isResetDue = false;
                    yield return WithoutRepeatedCaughtUp(batch, ref isCaughtUp);
                }
            }

            // Only the token has changed since a node accepted the request, and only another cluster rejects a node's token.
            if (failure is BadRequest && isEstablished && !isResetDue && !cancellationToken.IsCancellationRequested)
            {
                request = request with { ResumeToken = "", IncludesExisting = true };
                isResetDue = true;
                continue;
            }

            if (failure.IsTransient && !isEstablished && options.TimeProvider.GetElapsedTime(started) >= options.Timeout)
            {
                cancellationToken.ThrowIfCancellationRequested();
                // A limit is not an outage, and may never clear by itself.
                if (failure is TooManyWatches) throw ExceptionOf(failure, request);
                if (!hasWarned && options.LoggerFactory?.CreateLogger("AkkaKv.Client") is { } log)
                    ClientLog.WatchWaits(log, failure.Message);
                hasWarned = true;
            }

            if (failure.IsTransient)
            {
                var pause = PauseAfter(failure, ResumeBackoff.Milliseconds(retries++));
                await Task.Delay(pause, options.TimeProvider, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (!failure.IsTransient || stop.IsCancellationRequested) throw ExceptionOf(failure, request);
        }
    }

    public static AkkaKvException ExceptionOf(RequestFailure failure, WatchKeys request) =>
        RequestBuilder.ExceptionOf(failure, request.Key.IsEmpty ? null : new Get(request.Key));

    /// <summary>The jitter only lengthens the pause that a node has asked for.</summary>
    private static TimeSpan PauseAfter(RequestFailure failure, long backOffMilliseconds)
    {
        var retryAfter = (failure as Overloaded)?.RetryAfter ?? (failure as TooManyLogins)?.RetryAfter ?? TimeSpan.Zero;
        var shortest = Math.Clamp(retryAfter.TotalMilliseconds, backOffMilliseconds / 2.0, LongestRetryAfterMilliseconds);
        return TimeSpan.FromMilliseconds(shortest + (Random.Shared.NextDouble() * Math.Max(backOffMilliseconds, shortest / 2)));
    }

    private static async ValueTask<bool> TryMoveNextAsync(IAsyncEnumerator<ClientReply> replies, CancellationToken stop)
    {
        try
        {
            return !stop.IsCancellationRequested && await replies.MoveNextAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>Every attempt reports that it has caught up, but the caller sees only one watch.</summary>
    private static WatchBatch WithoutRepeatedCaughtUp(WatchBatch batch, ref bool isCaughtUp)
    {
        var events = batch.Events;
        for (var index = 0; index < events.Length; index++)
        {
            if (events[index] is WatchReset) isCaughtUp = false;
            else if (events[index] is not WatchCaughtUp) continue;
            else if (isCaughtUp) events = events.RemoveAt(index--);
            else isCaughtUp = true;
        }

        return events == batch.Events ? batch : batch with { Events = events };
    }
}
