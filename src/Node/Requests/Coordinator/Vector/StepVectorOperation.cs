using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes each step of a <see cref="StepVector"/> to its key's proposer, and responds when all have an outcome.</summary>
/// <remarks>
/// A key must have one proposer, so a step is not applied unless this coordinator would also receive it alone. The sender may have grouped
/// the steps under an older ring, or for another number of event loops.
/// </remarks>
internal sealed class StepVectorOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, StepVector vector)
    : Operation(coordinator, ticket, ring, deadline)
{
    private readonly StepResult[] _results = new StepResult[vector.Steps.Length];
    private readonly List<RegisterCall> _calls = new(vector.Steps.Length);
    private int _unanswered = vector.Steps.Length;

    /// <summary>Not used, because each proposer switches to the new owners of its key.</summary>
    protected override TokenRange Tokens => default;

    public override void Begin()
    {
        var steps = vector.Steps;
        var first = 0;
        while (first < steps.Length)
        {
            var end = first + 1;
            while (end < steps.Length && steps[end].Key.Span.SequenceEqual(steps[first].Key.Span)) end++;
            BeginKey(first, end);
            first = end;
        }
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        // The owners respond to the register coordinator.
    }

    /// <summary>A step without a response keeps the outcome <see cref="StepOutcome.Unknown"/>.</summary>
    public override ClientReply TimedOut() => new StepResults(ImmutableCollectionsMarshal.AsImmutableArray(_results));

    public override void OnDeadline()
    {
        foreach (var call in _calls) call.IsOver = true;
        base.OnDeadline();
    }

    protected override void OnRingChanged()
    {
    }

    private static StepResult ResultOf(ClientReply reply) => reply switch
    {
        KeyRead { Status: StepStatus.Done } read => new StepResult(StepOutcome.Done, read.Revision),
        KeyRead { Status: StepStatus.Conflict } => new StepResult(StepOutcome.Conflict),
        KeyRead { Status: StepStatus.Blocked } => new StepResult(StepOutcome.Blocked),
        RequestFailure { Outcome: AttemptOutcome.NotApplied } => new StepResult(StepOutcome.NotApplied),
        _ => new StepResult(StepOutcome.Unknown),
    };

    /// <summary>Starts the consecutive steps of one key.</summary>
    private void BeginKey(int first, int end)
    {
        var isOwn = IsOwn(Token.Of(vector.Steps[first].Key.Span));
        var firstCall = _calls.Count;
        for (var index = first; index < end; index++)
        {
            if (isOwn && IsValid(vector.Steps[index])) _calls.Add(CallOf(index));
            else Answer(index, new StepResult(StepOutcome.NotApplied));
        }

        if (_calls.Count > firstCall) Coordinator.Registers.Propose(CollectionsMarshal.AsSpan(_calls)[firstCall..]);
    }

    private bool IsOwn(Token token) =>
        Routing.FirstOwnerOf(Ring, token) == Coordinator.Environment.Self && Coordinator.Environment.IsOnThisLoop(token);

    private bool IsValid(WriteRequest step) => RegisterWriters.HasTimestamp(step.WriteId) && RequestCheck.ValidateRule(step, Ring) is null;

    /// <summary>Converts the write ID as the router does for a single step. Otherwise a key would remember a new writer for each.</summary>
    private RegisterCall CallOf(int index)
    {
        var step = vector.Steps[index];
        var stored = step with { WriteId = step.WriteId!.Value.StoredForm };
        return new RegisterCall(stored, reply => Answer(index, ResultOf(reply))) { Deadline = Deadline };
    }

    private void Answer(int index, StepResult result)
    {
        _results[index] = result;
        _unanswered--;
        if (_unanswered == 0) RespondAndEnd(new StepResults(ImmutableCollectionsMarshal.AsImmutableArray(_results)));
    }
}
