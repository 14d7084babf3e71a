using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The result of one check.</summary>
/// <param name="Decision">The state to publish.</param>
/// <param name="Step">What to do now; usually null.</param>
/// <param name="Problem">What to report to the operator; usually null.</param>
internal sealed record ScalingOutcome(ScaleDecision Decision, ScalingStep? Step = null, ScalingProblem? Problem = null);

/// <summary>
/// Picks the autoscaler's next step. It first reconciles the providers' nodes with the ring, and then asks the <see cref="Autoscaler"/> for
/// a new size. The caller supplies the survey and the time, and carries out the step.
/// </summary>
/// <remarks>
/// <para>A node is started before it joins the ring, and is stopped only while it is outside the ring. Steps depend only on the survey and
/// on timers, so another node can take over in the middle of a change.</para>
/// <para>Every wait either has a limit or becomes a <see cref="ScalingProblem"/>. A node that does not join in time is withdrawn, because a
/// pod that is not ready blocks drains and rollouts. Growth is retried after the same time.</para>
/// </remarks>
internal sealed class ScalingController(AutoscaleSettings settings)
{
    /// <summary>How many checks are skipped after a step has failed.</summary>
    private const int RetryIntervals = 3;

    /// <summary>Long enough to provision a machine and a volume.</summary>
    private static readonly TimeSpan MaximumJoinTimeout = TimeSpan.FromMinutes(15);

    private readonly Autoscaler _autoscaler = new(settings);
    private readonly ConditionTimers _absences = new();
    private readonly ConditionTimers _problems = new();

    /// <summary>The latest withdrawal, until the nodes have joined or are no longer needed.</summary>
    private (ImmutableArray<string> Names, string Reason, long At)? _withdrawal;
    private (string Message, int Attempts, long At)? _failure;

    /// <summary>A node that is absent is kept no longer than an idle one, but it gets the time to start.</summary>
    private TimeSpan JoinTimeout => new(Math.Clamp(settings.ShrinkAfter.Ticks, Autoscaler.StartTime.Ticks, MaximumJoinTimeout.Ticks));

    public ScalingOutcome Check(FleetSurvey survey, long now)
    {
        var fleet = new Fleet(survey.Ring, survey.Groups);
        var load = survey.Load() with { GroupSizes = fleet.Sizes, LastNodes = fleet.LastNodes };
        if (!load.Missing.IsEmpty && fleet.NextToLeave() is { IsEmpty: false } leaving)
            load = load with { CanShrinkWithoutMissing = survey.CanRemove(leaving) };
        if (settings.Mode == AutoscaleMode.DryRun) return new ScalingOutcome(_autoscaler.Decide(load, now));

        _absences.Update(fleet.Outside.Select(node => node.Name), now);
        var (joiners, shortage) = SelectJoiners(survey, fleet);
        var outcome = Reconcile(survey, fleet, load, joiners, shortage, now) ?? Decide(survey, fleet, load, now);
        if (outcome.Decision.Verdict is ScaleVerdict.Steady or ScaleVerdict.Low or ScaleVerdict.HotKey)
        {
            _withdrawal = null;
            _failure = null;
        }

        var problem = FirstDue([.. ProblemsOf(survey, fleet, load, outcome, shortage)], now);
        var isRetryDelayed = now - _failure?.At < RetryIntervals * settings.Interval.TotalMilliseconds;
        return new ScalingOutcome(outcome.Decision, isRetryDelayed ? null : outcome.Step, problem);
    }

    /// <summary>Takes the place of <see cref="Check"/> if a provider's node count is unknown.</summary>
    public ScalingOutcome OnProviderError(RingDocument ring, string error, long now)
    {
        _autoscaler.Pause(now);
        var reason = $"the node provider is not responding: {error}";
        var decision = new ScaleDecision(ScaleVerdict.ProviderError, ring.Members.Count(member => member.TakesShare), reason);
        return new ScalingOutcome(decision, Problem: FirstDue([ScalingProblem.ProviderError(reason)], now));
    }

    /// <summary>Takes the place of <see cref="Check"/> while another node leads, so that a takeover needs no new cooldown.</summary>
    public void StandBy(bool isRingMoving, long now)
    {
        if (isRingMoving) _autoscaler.RestartCooldown(now);
        else _autoscaler.Pause(now);
        _absences.Update([], now);
        _problems.Update([], now);
        _withdrawal = null;
        _failure = null;
    }

    public void OnStepSucceeded() => _failure = null;

    public void OnStepFailed(string message, long now) => _failure = (message, (_failure?.Attempts ?? 0) + 1, now);

    /// <summary>The waiting nodes that may join and have the space for their share, and the first that does not have it.</summary>
    private static (List<MemberCard> Cards, SpaceShortage? Shortage) SelectJoiners(FleetSurvey survey, Fleet fleet)
    {
        var cards = fleet.Outside.Where(node => node.MayJoin)
            .Select(node => survey.Waiting.LastOrDefault(waiting => waiting.Card.Name == node.Name)?.Card).OfType<MemberCard>().ToList();
        SpaceShortage? first = null;
        while (cards.Count > 0 && TryApply(survey.Ring, cards.Select(card => new JoinEdit(card)), out _) is { } joined
            && survey.FindShortage(joined) is { } shortage && cards.Exists(card => card.Name == shortage.Name))
        {
            first ??= shortage;
            cards.RemoveAll(card => card.Name == shortage.Name);
        }

        return (cards, first);
    }

    private static RingDocument? TryApply(RingDocument ring, IEnumerable<RingEdit> edits, out string error)
    {
        try
        {
            error = "";
            return RingChange.Apply(ring, [.. edits]);
        }
        catch (RingChangeException e)
        {
            error = e.Message.TrimEnd('.');
            return null;
        }
    }

    private static string Subject(IReadOnlyCollection<string> names, string singular, string plural) =>
        $"{string.Join(", ", names)} {(names.Count == 1 ? singular : plural)}";

    private static ScalingOutcome Shrink(FleetSurvey survey, Fleet fleet, ClusterLoad load, ScaleDecision decision)
    {
        var names = fleet.NextToLeave();
        if (TryApply(survey.Ring, names.Select(name => new LeaveEdit(name)), out var error) is not { } after)
            return Blocked(ScalingProblem.FailingStep($"the cluster cannot shrink ({error})"));
        if (survey.FindSilentParticipant(after) is { } silent)
        {
            var reason = $"no node is removed, because partitions would move to or from {silent.Name}, which has not reported its load";
            return new ScalingOutcome(decision with { Verdict = ScaleVerdict.MissingReports, Nodes = load.Nodes, Reason = reason });
        }

        return survey.FindShortage(after) is { } shortage
            ? Blocked(ScalingProblem.NoSpace(shortage))
            : new ScalingOutcome(decision, ScalingStep.Leave(survey.Ring, after, names, decision.Reason));

        ScalingOutcome Blocked(ScalingProblem problem) => new(
            decision with { Verdict = ScaleVerdict.Blocked, Nodes = load.Nodes, Reason = $"no node is removed, because {problem.What}" },
            Problem: problem);
    }

    /// <summary>Returns null if there is nothing to do, or if the only thing to do is to wait.</summary>
    private ScalingOutcome? Reconcile(
        FleetSurvey survey, Fleet fleet, ClusterLoad load, List<MemberCard> joiners, SpaceShortage? shortage, long now)
    {
        if (fleet.UnrecordedStops.ToList() is { Count: > 0 } stopped)
            return Changing("the removal of nodes is being completed", load.Nodes, ScalingStep.RecordStops(stopped));

        if (fleet.Outside.Where(node => node.MustStop).Select(node => node.Name).ToList() is { Count: > 0 } left)
        {
            var stop = ScalingStep.Resize(survey.Groups, fleet.CountsWithout(left), $"{Subject(left, "has", "have")} left the ring");
            return Changing($"{Subject(left, "is", "are")} being stopped", load.Nodes, stop);
        }

        if (joiners.Count > 0)
        {
            if (_withdrawal is { Names: var withdrawn } && joiners.Exists(card => withdrawn.Contains(card.Name))) _withdrawal = null;
            var nodes = load.Nodes + Math.Max(joiners.Count, fleet.Outside.Count(IsAwaited));
            return Changing("new nodes are joining the ring", nodes, ScalingStep.Join(joiners));
        }

        var overdue = fleet.Outside.Where(node => node.IsNew && !IsAwaited(node)).ToList();
        if (!overdue.Exists(node => node.IsLast)) return null;
        var counts = fleet.CountsWithout([.. overdue.Select(node => node.Name)]);
        var names = ScalingStep.Resize(survey.Groups, counts, "").Stopped;
        var reason = $"{Subject(names, "was", "were")} withdrawn after not joining the ring within {JoinTimeout:c}"
            + (shortage is null ? "" : $" ({shortage.Text})");
        _withdrawal = (names, reason, now);
        _autoscaler.RestartCooldown(now);
        return new ScalingOutcome(
            new ScaleDecision(ScaleVerdict.Blocked, load.Nodes, reason), ScalingStep.Resize(survey.Groups, counts, reason));

        ScalingOutcome Changing(string change, int desired, ScalingStep step)
        {
            _autoscaler.RestartCooldown(now);
            return new ScalingOutcome(new ScaleDecision(ScaleVerdict.Changing, desired, change), step);
        }
    }

    private ScalingOutcome Decide(FleetSurvey survey, Fleet fleet, ClusterLoad load, long now)
    {
        var awaited = fleet.Outside.Where(IsAwaited).Select(node => node.Name).ToList();
        if (awaited.Count > 0) load = load with { Change = $"{Subject(awaited, "is", "are")} not in the ring yet" };
        var decision = _autoscaler.Decide(load, now);
        if (decision.Verdict == ScaleVerdict.Shrink) return Shrink(survey, fleet, load, decision);
        if (decision.Verdict != ScaleVerdict.Grow) return new ScalingOutcome(decision with { Nodes = decision.Nodes + awaited.Count });
        if (_withdrawal is { } withdrawal && now - withdrawal.At < JoinTimeout.TotalMilliseconds)
        {
            var reason = $"more nodes are needed, but {withdrawal.Reason}";
            return new ScalingOutcome(decision with { Verdict = ScaleVerdict.Blocked, Reason = reason });
        }

        var counts = decision.SpareFor is { } down ? fleet.CountsWithSpareFor(down) : fleet.CountsAfterAdding(decision.Nodes - load.Nodes);
        return new ScalingOutcome(decision, ScalingStep.Resize(survey.Groups, counts, decision.Reason));
    }

    private bool IsAwaited(OutsideNode node) => node.IsNew && _absences.DurationOf(node.Name) < JoinTimeout;

    /// <summary>The current problems, with causes before their consequences.</summary>
    private IEnumerable<ScalingProblem> ProblemsOf(
        FleetSurvey survey, Fleet fleet, ClusterLoad load, ScalingOutcome outcome, SpaceShortage? shortage)
    {
        // A single failure is usually a conflict with another change.
        if (_failure is { Attempts: > 1 } failure) yield return ScalingProblem.FailingStep(failure.Message);
        if (outcome.Problem is { } obstacle) yield return obstacle;
        if (shortage is not null) yield return ScalingProblem.NoSpace(shortage);
        foreach (var member in fleet.StoppedMembers) yield return ScalingProblem.StoppedMember(member.Name);
        if (_withdrawal is { } withdrawal) yield return ScalingProblem.Withdrawn(withdrawal.Reason);
        foreach (var node in fleet.Outside.Where(node => node.IsNew || node.PrecedesMember)) yield return ScalingProblem.NotJoined(node);
        if (outcome.Decision.Verdict == ScaleVerdict.AtMaximum) yield return ScalingProblem.AtMaximum(outcome.Decision.Reason);
        if (outcome.Decision.Verdict == ScaleVerdict.MissingReports) yield return ScalingProblem.MissingReports(outcome.Decision.Reason);
        if (load.Change is { } change) yield return ScalingProblem.StalledChange(change, survey.Ring.Epoch, survey.MoveTime);
    }

    private ScalingProblem? FirstDue(List<ScalingProblem> problems, long now)
    {
        _problems.Update(problems.Select(problem => problem.Key), now);
        return problems.Find(problem => _problems.DurationOf(problem.Key) >= problem.Delay);
    }
}
