using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>An update or a delete, and what its client has learned about it. Times are virtual microseconds.</summary>
internal sealed class MergeableChange
{
    public required int Number { get; init; }

    public required WriteRequest Request { get; init; }

    public required long BeganAt { get; init; }

    /// <summary>The response whose context it carries; null for none.</summary>
    public MergeableView? Context { get; init; }

    /// <summary>The member or field that it adds; null for none.</summary>
    public string? Added { get; init; }

    /// <summary>The member or field that it removes; null for none.</summary>
    public string? Removed { get; init; }

    public long Amount => (Request as UpdateCounter)?.Add ?? 0;

    public bool IsAddition => Added is not null || Amount != 0;

    /// <summary>True if only a majority of the owners can acknowledge it.</summary>
    public required bool HasQuorum { get; init; }

    /// <summary>True if no random faults can keep the read before the write from reaching a majority of the owners.</summary>
    public required bool IsUndisturbed { get; init; }

    /// <summary>When it was acknowledged. With an unknown outcome, the maximum until the cluster is next idle.</summary>
    public long EndedAt { get; set; } = long.MaxValue;

    /// <summary>When the cluster was first healthy and idle after it began.</summary>
    public long SettledAt { get; set; } = long.MaxValue;

    public bool IsAcknowledged { get; set; }

    /// <summary>True if a retry by the client was acknowledged, which leaves a retry mark.</summary>
    public bool IsMarked { get; set; }

    /// <summary>True if the only attempt was told that it wrote nothing.</summary>
    public bool IsRejected { get; set; }

    /// <summary>False once a response has shown that there was only one attempt.</summary>
    public bool MayBeRepeated { get; set; } = true;

    /// <summary>True if the client gave up on a node. Like an HTTP request, that attempt does not show its age.</summary>
    public bool WasAbandoned { get; set; }

    /// <summary>True if it deletes the key, or removes the member or field of another change.</summary>
    public bool Targets(MergeableChange addition) =>
        addition != this && !IsRejected && (Request is Delete || (Removed is not null && Removed == addition.Added));

    public override string ToString()
    {
        var removal = Removed is null ? "" : $" -{Removed}";
        var addition = IsAddition ? $" +{Added ?? $"0x{Amount:x}"}" : "";
        var context = Context is null ? "" : $" with the context of {Context}";
        return $"#{Number} {Request.GetType().Name}{removal}{addition}{context}";
    }
}
