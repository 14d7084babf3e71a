namespace AkkaKv.Protocol;

/// <summary>Decides what a sender resends and reports. A write that may have been applied is never reported as rejected.</summary>
internal static class WriteRetries
{
    public const int OverdueResendLimit = 3;

    /// <summary>The write to send after this reply. If it may have taken effect, it is marked as a retry so that it applies once.</summary>
    public static WriteRequest NextAttempt(WriteRequest write, ClientReply reply) =>
        reply is RequestTimeout && write.WriteId is { } id ? write with { WriteId = id.AsRetry() } : write;

    /// <summary>
    /// True if a write that has been overdue this many times is resent as a retry. A node allows a retry more time, so a write that is
    /// always slow still completes, but the key's record must then remember it.
    /// </summary>
    public static bool IsResentAsRetry(int overdueCount) => overdueCount > OverdueResendLimit;

    /// <summary>The time since the first attempt of a retry; 0 if it is unknown.</summary>
    /// <remarks>
    /// Only a lane measures how long a request was in transit. Otherwise the stamp of the ID may show a greater age than the sender has
    /// given, and a greater age is the safer one.
    /// </remarks>
    public static int AgeOf(WriteRequest write, TimeProvider time)
    {
        if (write.WriteId is not { IsRetry: true } id) return 0;
        if (write.IsAgeMeasured || id.Number < WriteId.FirstStamp) return Math.Max(0, write.AgeMilliseconds);
        var sinceStamp = time.GetUtcNow().ToUnixTimeMilliseconds() - new HybridTimestamp(id.Number).UnixMilliseconds;
        return Math.Max(write.AgeMilliseconds, ToAge(sinceStamp));
    }

    /// <summary>The <see cref="WriteRequest.AgeMilliseconds"/> for a known duration.</summary>
    public static int ToAge(long milliseconds) => (int)Math.Clamp(milliseconds, 1, int.MaxValue);

    /// <summary>The reply for the caller, given the last reply and whether an earlier attempt may have taken effect.</summary>
    public static ClientReply Report(ClientReply reply, bool isUncertain) =>
        isUncertain && reply is RequestFailure { Outcome: AttemptOutcome.NotApplied } failure
            ? new RequestTimeout(0, 0) { Cause = $"An earlier attempt was not confirmed, and the retry was rejected ({failure.Error})." }
            : reply;
}
