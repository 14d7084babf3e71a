using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal enum AttemptEnd
{
    /// <summary>At least one operation has its reply.</summary>
    Answered,

    /// <summary>The batch must run again, as a transaction.</summary>
    NeedsTransaction,

    /// <summary>The key's value does not fit in the <see cref="LargeValueBudget"/>.</summary>
    NeedsMemory,
    Failed,
}

/// <summary>How an attempt of a <see cref="KeyQueue"/> has ended. The operations that still wait have had no effect.</summary>
internal readonly record struct BatchAttempt(AttemptEnd End, RequestFailure? Failure = null)
{
    public static BatchAttempt Answered => new(AttemptEnd.Answered);

    public static BatchAttempt NeedsTransaction => new(AttemptEnd.NeedsTransaction);

    public static BatchAttempt NeedsMemory => new(AttemptEnd.NeedsMemory);

    public static BatchAttempt Failed(RequestFailure failure) => new(AttemptEnd.Failed, failure);
}
