using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which responses count as errors in statistics, traces and the slow log.</summary>
internal static class RequestErrors
{
    /// <summary>Returns null for a success. A failed condition or a held lock is an expected outcome.</summary>
    public static string? CodeOf(IProtocolMessage response) => response switch
    {
        DeferredReply or PreconditionFailed or VersionMismatch or LeaseHeld or ConditionFailed => null,
        RequestFailure failure => failure.Error,
        ReplicaRefusal refusal => refusal.Reason.ToString(),
        MultiReply several => several.Replies.Select(CodeOf).FirstOrDefault(code => code is not null),
        _ => null,
    };
}
