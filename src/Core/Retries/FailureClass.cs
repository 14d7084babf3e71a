namespace AkkaKv.Protocol;

/// <summary>What a sender can expect from resending a failed request. A <see cref="RetryRule"/> retries a set of these.</summary>
[Flags]
internal enum FailureClass
{
    /// <summary>The same request would fail in the same way.</summary>
    Permanent = 1 << 0,

    /// <summary>The attempt had no effect, and the cause usually passes quickly: a ring change, a restart, or a lost peer.</summary>
    Transient = 1 << 1,

    /// <summary>The node is at one of its limits, and each retry adds to its load.</summary>
    Overload = 1 << 2,

    /// <summary>The node knows that too many of the key's replicas are down.</summary>
    Outage = 1 << 3,

    /// <summary>Too many of the key's replicas are short of disk space.</summary>
    NoSpace = 1 << 4,

    /// <summary>A write may have taken effect. A retry with the same write ID can find out.</summary>
    Timeout = 1 << 5,

    /// <summary>A write may have taken effect, and no retry with the same write ID can find out.</summary>
    Unresolvable = 1 << 6,
}
