namespace AkkaKv.Protocol;

/// <summary>What a sender knows about a write after one attempt.</summary>
internal enum AttemptOutcome
{
    /// <summary>This attempt had no effect, which says nothing about earlier attempts.</summary>
    NotApplied,

    /// <summary>May take effect, now or later. The write is resent only as a retry with the same ID, and reported as a timeout.</summary>
    Unknown,

    /// <summary>A success, or a failure that proves that no attempt took effect or ever will.</summary>
    Final,
}
