using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/autoscaler</c>: adds and removes nodes based on the members' load, while this node has the
/// <see cref="AutoscalerLeadership"/>. It gathers a <see cref="FleetSurvey"/>, and carries out the steps of the
/// <see cref="ScalingController"/>.
/// </summary>
/// <remarks>
/// <code>
/// Tick         queries the members for their load, the providers for their node counts, and waiting nodes for their disk space
/// NodeReport   from a member
/// Surveyed     the responses of the providers and the waiting nodes; starts the next step
/// Acted        the step has finished or failed
/// </code>
/// </remarks>
internal sealed class AutoscalerActor : ReceiveActor, IWithTimers, IDisposable
{
    /// <summary>
    /// How many intervals a member's report stays valid, but no less than <see cref="MinimumReportLifetime"/>. A busy member reports late,
    /// and its load matters most.
    /// </summary>
    private const int ReportsKept = 3;

    private static readonly TimeSpan MinimumReportLifetime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeParts _parts;
    private readonly NodeContext _node;
    private readonly AutoscaleSettings _settings;
    private readonly ImmutableArray<INodeProvider> _providers;
    private readonly ScalingController _controller;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<ReplicaId, (NodeLoad Load, long At)> _reports = [];
    private bool _isLeader;
    private bool _isBusy;

    /// <summary>The last message logged, or its verdict.</summary>
    private string _lastLogged = "";
    private string? _lastProblem;

    public AutoscalerActor(NodeParts parts)
    {
        _parts = parts;
        _node = parts.Context;
        _settings = _node.Settings.Autoscale;
        _providers = NodeProviders.Create(_settings);
        _controller = new ScalingController(_settings);
        Receive<Tick>(_ => OnTick());
        Receive<NodeReport>(OnReport);
        Receive<Surveyed>(OnSurveyed);
        Receive<Acted>(OnActed);
    }

    private sealed record Surveyed(ImmutableArray<NodeGroup> Groups, ImmutableArray<SpareNode> Waiting, string? Failure = null)
        : INoSerializationVerificationNeeded;

    private sealed record Acted(string Description, string? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    private bool IsDryRun => _settings.Mode == AutoscaleMode.DryRun;

    public static Props Props(NodeParts parts) => Akka.Actor.Props.Create(() => new AutoscalerActor(parts));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, _settings.Interval);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _stopping.Cancel();
        _parts.Autoscaler.Clear();
        foreach (var provider in _providers) provider.Dispose();
    }

    private void OnTick()
    {
        if (_parts.Lifecycle.ActiveRing is not { } ring) return;
        var wasLeader = _isLeader;
        _isLeader = AutoscalerLeadership.IsLeader(ring, _node.Self, _parts.Peers.IsReachable, _parts.Reports.MayRunAutoscaler);
        if (!_isLeader)
        {
            _parts.Autoscaler.Clear();
            _controller.StandBy(ring.IsMoving, Now);
            return;
        }

        QueryLoad(ring);
        if (!wasLeader)
        {
            // The first decision waits for the reports.
            _log.Info("The autoscaler is running on this node{0}", IsDryRun ? " in dry-run mode" : "");
            return;
        }

        if (_isBusy) return;
        Call(cancellation => SurveyAsync(ring, cancellation), failure => new Surveyed([], [], failure));
    }

    private void QueryLoad(Ring ring)
    {
        var self = Cluster.Get(Context.System).SelfAddress;
        foreach (var member in ring.Members)
        {
            var at = _parts.Peers.Addresses.Of(member);
            var address = member.ReplicaId == _node.Self ? self : new Address(self.Protocol, self.System, at.Host, at.Port);
            Context.ActorSelection(new RootActorPath(address) + MemberActors.ReporterPath).Tell(new NodeReportQuery(WithHistory: false));
        }
    }

    private void OnReport(NodeReport report)
    {
        var replica = new ReplicaId(report.Replica);
        if (NodeLoad.Of(_node.NameOf(replica), report) is { } load) _reports[replica] = (load, Now);
    }

    /// <summary>Runs on the thread pool. A dry run needs only the names of the groups, and has no access to the providers.</summary>
    private async Task<Surveyed> SurveyAsync(Ring ring, CancellationToken cancellation)
    {
        if (IsDryRun) return new Surveyed([.. _providers.Select(provider => new NodeGroup(provider.Names, 0))], []);
        var cards = _parts.Peers.Waiting.Outside(ring).OrderBy(waiting => waiting.Since).Select(waiting => waiting.Card)
            .Where(card => _providers.Any(provider => provider.Names.NumberOf(card.Name) is not null));
        var responses = await Task.WhenAll(cards.Select(AskForSpaceAsync)).ConfigureAwait(false);
        var counts = await Task.WhenAll(_providers.Select(provider => provider.CountAsync(cancellation))).ConfigureAwait(false);
        return new Surveyed(
            [.. _providers.Zip(counts, (provider, count) => new NodeGroup(provider.Names, count))], [.. responses.OfType<SpareNode>()]);
    }

    /// <summary>Returns null if the node does not respond.</summary>
    private async Task<SpareNode?> AskForSpaceAsync(MemberCard card)
    {
        var member = new RingMember(
            card.Name, new ReplicaId(card.Replica), card.Host, card.Port, card.DataCenter, card.Rack, card.Weight, RingMemberState.Joining);
        var limits = await _parts.Reports.TransferLimitsAsync(member).ConfigureAwait(false);
        return limits is null ? null : new SpareNode(card, limits.AvailableBytes);
    }

    private void OnSurveyed(Surveyed surveyed)
    {
        _isBusy = false;
        if (!_isLeader || _node.Ring is not { } ring) return;
        var reports = RecentReports();
        var survey = new FleetSurvey(
            ring.Document, surveyed.Groups, reports,
            [.. surveyed.Waiting.Where(waiting => ring.StateOf(new ReplicaId(waiting.Card.Replica)) is null)])
        {
            MoveTime = MoveTimeOf([.. reports.Values]),
        };
        var outcome = surveyed.Failure is { } failure
            ? _controller.OnProviderError(ring.Document, failure, Now)
            : _controller.Check(survey, Now);
        var decision = outcome.Decision;
        if (outcome.Step is not null && decision.Verdict != ScaleVerdict.Changing) _parts.Autoscaler.RecordAction(decision.Reason);
        _parts.Autoscaler.Publish(outcome, survey.MoveTime, _settings.LimitsOr(ring.Document.NodeLimits));
        Log(outcome);
        if (outcome.Step is not { } step) return;
        Call(cancellation => ActAsync(step, survey.Groups, cancellation), error => new Acted(step.Description, error));
    }

    private Dictionary<ReplicaId, NodeLoad> RecentReports()
    {
        var since = Now - (long)Math.Max(ReportsKept * _settings.Interval.TotalMilliseconds, MinimumReportLifetime.TotalMilliseconds);
        foreach (var (replica, _) in _reports.Where(report => report.Value.At < since).ToList()) _reports.Remove(replica);
        return _reports.ToDictionary(report => report.Key, report => report.Value.Load);
    }

    /// <summary>Estimates how long one more node takes to receive its share of the data under load.</summary>
    private TimeSpan MoveTimeOf(ImmutableArray<NodeLoad> loads)
    {
        var share = 1.0 / (loads.Length + 1);
        var bytes = share * loads.Sum(load => (double)load.DataBytes);
        var rows = loads.All(load => load.Keys is not null) ? share * loads.Sum(load => load.Keys) : null;
        return MoveEstimate.UnderLoad(bytes, rows, _node.Settings.Transfers.BytesPerSecond);
    }

    /// <summary>Runs on the thread pool.</summary>
    private async Task<Acted> ActAsync(ScalingStep step, ImmutableArray<NodeGroup> groups, CancellationToken cancellation)
    {
        if (step.RingUpdate is { } update) await _parts.RingChanges.ProposeAsync(update, cancellation).ConfigureAwait(false);
        await Task.WhenAll(step.Counts.Select((count, index) => count == groups[index].Count
            ? Task.CompletedTask
            : _providers[index].ChangeAsync(groups[index].Count, count, step.Reason, cancellation))).ConfigureAwait(false);
        return new Acted(step.Description, null);
    }

    private void OnActed(Acted acted)
    {
        _isBusy = false;
        if (acted.Failure is null)
        {
            _controller.OnStepSucceeded();
            return;
        }

        var message = $"a step failed and will be retried ({acted.Description}): {acted.Failure.TrimEnd('.')}";
        _log.Warning("Autoscaler: {0}", message);
        _parts.Autoscaler.RecordAction(message);
        _controller.OnStepFailed(message, Now);
    }

    /// <summary>Logs each step, and each change of the verdict or the problem.</summary>
    private void Log(ScalingOutcome outcome)
    {
        var (decision, step, problem) = outcome;
        if (problem is not null && problem.Key != _lastProblem) _log.Warning("Autoscaler: {0}. {1}", problem.What, problem.NextStep);
        _lastProblem = problem?.Key;

        var key = step?.Description ?? decision.Verdict.ToString();
        if (key == _lastLogged) return;
        _lastLogged = key;
        var wouldScale = IsDryRun && (decision.Verdict is ScaleVerdict.Grow or ScaleVerdict.Shrink);
        var state = wouldScale ? $"Would scale to {decision.Nodes} nodes" : decision.Verdict.ToString();
        _log.Info("Autoscaler: {0}", step?.Description ?? $"{state}: {decision.Reason}");
    }

    /// <summary>Runs a call on the thread pool, for at most <see cref="CallTimeout"/>, and sends this actor the outcome.</summary>
    private void Call<T>(Func<CancellationToken, Task<T>> call, Func<string, T> failed)
        where T : notnull
    {
        _isBusy = true;
        var (self, stopping) = (Self, _stopping.Token);
        Task.Run(async () =>
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(CallTimeout);
            T outcome;
            try
            {
                outcome = await call(limit.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                outcome = failed(e.GetBaseException().Message);
            }

            self.Tell(outcome);
        }, CancellationToken.None);
    }
}
