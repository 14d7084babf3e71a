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

    /// <summary>The reply for the caller, given the last reply and whether an earlier attempt may have taken effect.</summary>
    public static ClientReply Report(ClientReply reply, bool isUncertain) =>
        isUncertain && reply is RequestFailure { Outcome: AttemptOutcome.NotApplied } failure
            ? new RequestTimeout(0, 0) { Cause = $"An earlier attempt was not confirmed, and the retry was rejected ({failure.Error})." }
            : reply;
}
