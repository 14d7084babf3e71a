using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Resends the requests of Redis commands and the steps of transactions, as <see cref="RetryRule.Node"/> decides.</summary>
/// <remarks>
/// A request is resent after a brief failure, such as a ring change or the loss of a peer, until its deadline. A write that may have taken
/// effect is resent only as a retry with the same write ID, and is never reported as rejected (<see cref="WriteRetries"/>). Deadlines are
/// in monotonic milliseconds.
/// </remarks>
internal static class RetryingRequests
{
    /// <summary>The least time that a commit gets, even past its deadline. Cutting it short would leave its outcome unknown.</summary>
    private const int FinishMilliseconds = 500;

    extension(IClusterClient cluster)
    {
        /// <summary>Monotonic milliseconds.</summary>
        public long Now => Monotonic.Milliseconds(cluster.Time);

        /// <summary>The deadline of work that starts now.</summary>
        public long DefaultDeadline => cluster.Now + (long)cluster.RequestTimeout.TotalMilliseconds;

        /// <summary>The deadline of a commit that starts now, for work that has the given deadline.</summary>
        public long FinishBy(long deadline) => Math.Max(deadline, cluster.Now + FinishMilliseconds);

        /// <summary>The timeout of a request that must end by a deadline.</summary>
        public TimeSpan TimeoutUntil(long deadline) =>
            TimeSpan.FromMilliseconds(Math.Clamp(deadline - cluster.Now, 1, cluster.RequestTimeout.TotalMilliseconds));

        /// <summary>True if a request for a strong key is expected to fail with <see cref="RequestFailure.IsOutage"/>.</summary>
        public bool ExpectsOutage(ReadOnlyMemory<byte> key) =>
            cluster.Down is { IsEmpty: false } down && down.CostMajority(cluster.Ring, Token.Of(key.Span));

        /// <summary>Waits for 4 to 128 ms, depending on the number of earlier failures.</summary>
        public ValueTask BackOffAsync(int earlierFailures) =>
            cluster.DelayAsync((int)RetryRule.Node.Backoff.Milliseconds(earlierFailures));

        /// <summary>Resends a request for up to the request timeout.</summary>
        public ValueTask<ClientReply> SendWithRetriesAsync(IProtocolMessage request) =>
            cluster.SendWithRetriesAsync(request, cluster.DefaultDeadline);

        /// <summary>Finds out whether a write to a strong key took effect. Returns a timeout if that stays unknown.</summary>
        /// <param name="write">A write whose first attempt has timed out.</param>
        /// <param name="deadline">No attempt starts after it.</param>
        public async ValueTask<ClientReply> ResolveAsync(WriteRequest write, long deadline)
        {
            var unknown = new RequestTimeout(0, 0);
            var retry = WriteRetries.NextAttempt(write, unknown);
            await cluster.BackOffAsync(earlierFailures: 0).ConfigureAwait(false);
            if (cluster.Now >= deadline || HasLostItsRegister(retry, cluster.Ring)) return unknown;
            retry = retry with { Timeout = cluster.TimeoutUntil(deadline) };
            return await cluster.SendWithRetriesAsync(retry, deadline).ConfigureAwait(false);
        }

        /// <summary>Any failure other than <see cref="RequestTimeout"/> means that the request has no effect.</summary>
        /// <param name="request">The first attempt.</param>
        /// <param name="deadline">No attempt starts after it.</param>
        /// <param name="tries">The limit on transient failures, other than overload.</param>
        /// <param name="writer">Gives a new stamp to a write that its key rejects as stale; null to report that failure.</param>
        public async ValueTask<ClientReply> SendWithRetriesAsync(
            IProtocolMessage request, long deadline, int tries = int.MaxValue, NodeWriter? writer = null)
        {
            for (var failures = 0; ; failures++)
            {
                var reply = await cluster.SendAsync(request).ConfigureAwait(false);
                if (reply is not RequestFailure { Outcome: not AttemptOutcome.Final } failure) return reply;

                if (writer is not null && TryRestamp(request, failure, writer) is { } restamped)
                {
                    // The first rejection only tells the writer about a newer stamp.
                    if (failures > 0) await cluster.BackOffAsync(failures).ConfigureAwait(false);
                    if (cluster.Now >= deadline) return new RequestTimeout(0, 0);
                    request = restamped with { Timeout = cluster.TimeoutUntil(deadline) };
                    continue;
                }

                if (request is WriteRequest write) request = WriteRetries.NextAttempt(write, failure);
                var outcome = WriteRetries.Report(failure, isUncertain: request is WriteRequest { WriteId.IsRetry: true });
                if (failure is not Overloaded) tries--;
                if (tries == 0 || !MayResend(request, failure) || cluster.Now >= deadline) return outcome;

                await cluster.BackOffAsync(failures).ConfigureAwait(false);
                if (cluster.Now >= deadline || HasLostItsRegister(request, cluster.Ring)) return outcome;
                if (request is ClientRequest single) request = single with { Timeout = cluster.TimeoutUntil(deadline) };
            }
        }
    }

    /// <summary>Returns the write with a newer stamp; null unless it was rejected for its stamp, and no attempt can take effect.</summary>
    private static WriteRequest? TryRestamp(IProtocolMessage request, RequestFailure failure, NodeWriter writer) =>
        request is WriteRequest { WriteId.IsRetry: false } write && NodeWriter.Interpret(failure) is StaleWrite stale
            ? write with { WriteId = writer.Next(above: stale.Stamp) }
            : null;

    /// <summary>A write without an ID could be applied twice.</summary>
    private static bool MayResend(IProtocolMessage request, RequestFailure failure) =>
        RetryRule.Node.Retries(failure) && !(failure is RequestTimeout && request is WriteRequest { WriteId: null });

    /// <summary>Only a strong key recognizes a retry. After a rule change, it could be applied a second time.</summary>
    private static bool HasLostItsRegister(IProtocolMessage request, Ring? ring) =>
        request is WriteRequest { WriteId.IsRetry: true } retry && ring?.Conflicts.IsStrong(retry.Key.Span) == false;
}
