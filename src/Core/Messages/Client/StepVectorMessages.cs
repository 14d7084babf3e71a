using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Carries the first attempts of several steps to the first owner of their keys. The response is a <see cref="StepResults"/> or a failure.
/// </summary>
/// <remarks>
/// A vector is only transport: each step has its own write ID, ballot and outcome. Consecutive steps of one key are applied in order, and
/// share a round.
/// </remarks>
/// <param name="Steps">Each is a <see cref="StageIntent"/> or a <see cref="ResolveIntent"/>.</param>
internal sealed record StepVector(ImmutableArray<WriteRequest> Steps) : IClientRequest
{
    public const int MaximumSteps = 128;

    /// <summary>Travels in the frame.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }
}

/// <summary>The response to a <see cref="StepVector"/>, in the order of its steps.</summary>
internal sealed record StepResults(ImmutableArray<StepResult> Results) : ClientReply;

/// <param name="Outcome">What became of the step.</param>
/// <param name="Revision">The key's committed revision, if the step is done.</param>
internal readonly record struct StepResult(StepOutcome Outcome, ulong Revision = 0);

/// <summary>The numeric values are part of the wire format.</summary>
internal enum StepOutcome
{
    /// <summary>The step may have taken effect, or may still do so.</summary>
    Unknown = 0,

    Done = 1,

    /// <inheritdoc cref="StepStatus.Conflict"/>
    Conflict = 2,

    /// <inheritdoc cref="StepStatus.Blocked"/>
    Blocked = 3,

    /// <summary>The step has no effect. Sending it alone either succeeds or reports the cause.</summary>
    NotApplied = 4,
}
