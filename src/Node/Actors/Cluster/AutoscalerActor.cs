using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The cluster singleton that adds and removes nodes based on the members' load. <see cref="Autoscaler"/> picks the node count,
/// <see cref="Fleet"/> picks the next step, and an <see cref="INodeProvider"/> starts and stops the nodes.
/// </summary>
/// <remarks>
/// <para>A departing node hands off its data and leaves the ring before it is stopped. A new node is started before it joins the ring. Each
/// step changes the ring the way an operator's command does, so it is safe to have two singletons, or none, for a while.</para>
/// <code>
/// Tick         queries the members for their load, and the provider for its node count
/// NodeReport   from a member
/// LoadReport   from a member whose release has no NodeReport
/// Counted      the provider's response; starts the next step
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

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly RingChanges _changes;
    private readonly AutoscaleSettings _settings;
    private readonly INodeProvider? _provider;
    private readonly Autoscaler _autoscaler;
    private readonly AutoscalerStatus _status;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<ulong, (NodeLoad Load, long At)> _reports = [];

    /// <summary>The provider's target node count; null unless a decision of this actor is being carried out.</summary>
    private int? _wanted;

    /// <summary>The member count that the growth in progress will reach; null if there is none.</summary>
    private int? _growingTo;
    private bool _isBusy;

    /// <summary>The last message logged, or its verdict.</summary>
    private string _lastLogged = "";

    public AutoscalerActor(
        NodeContext node, PeerTable peers, NodeLifecycle life, RingChanges changes, AutoscalerStatus status, Func<INodeProvider?> provider)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _changes = changes;
        _status = status;
        _settings = node.Settings.Autoscale;
        _provider = provider();
        _autoscaler = new Autoscaler(_settings);
        Receive<Tick>(_ => OnTick());
        Receive<NodeReport>(report => OnReport(report.Replica, name => NodeLoad.Of(name, report)));
        Receive<LoadReport>(report => OnReport(report.Replica, name => NodeLoad.Of(name, report)));
        Receive<Counted>(OnCounted);
        Receive<Acted>(OnActed);
    }

    private sealed record Counted(int Count, string? Failure) : INoSerializationVerificationNeeded;

    private sealed record Acted(string Description, string? Failure, int? Wanted) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, PeerTable peers, NodeLifecycle life, RingChanges changes, AutoscalerStatus status,
        Func<INodeProvider?> provider) =>
        Akka.Actor.Props.Create(() => new AutoscalerActor(node, peers, life, changes, status, provider));

    /// <summary>Creates the configured provider; null if there is none, or the autoscaler is off or in dry-run mode.</summary>
    public static INodeProvider? ProviderOf(AutoscaleSettings settings) =>
        settings.Mode != AutoscaleMode.On ? null
        : settings.Local is { } local ? new LocalNodeProvider(local)
        : settings.Kubernetes is { } kubernetes ? new KubernetesNodeProvider(kubernetes)
        : null;

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _log.Info(
            "The autoscaler is running on this node{0}: {1} to {2} nodes",
            _settings.Mode == AutoscaleMode.DryRun ? " in dry-run mode" : "", _settings.Least, _settings.Most);
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, _settings.Interval);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _stopping.Cancel();
        _status.Clear();
        _provider?.Dispose();
    }

    private void OnTick()
    {
        if (_life.ActiveRing is not { } ring) return;
        var self = Cluster.Get(Context.System).SelfAddress;
        foreach (var member in ring.Members)
        {
            var at = _peers.Addresses.Of(member);
            var address = member.ReplicaId == _node.Self ? self : new Address(self.Protocol, self.System, at.Host, at.Port);
            object query = _peers.Features.Knows(member.ReplicaId, NodeFeature.NodeReports)
                ? new NodeReportQuery(WithHistory: false)
                : new LoadQuery(ring.Epoch);
            Context.ActorSelection(new RootActorPath(address) + LoadReporterActor.Path).Tell(query);
        }

        if (_isBusy) return;
        if (_provider is null)
        {
            Decide(ring.Document, null, 0);
            return;
        }

        _isBusy = true;
        Call(async cancellation =>
        {
            var count = await _provider.CountAsync(cancellation).ConfigureAwait(false);
            return new Counted(count, null);
        }, failure => new Counted(0, failure));
    }

    private void OnReport(ulong replica, Func<string, NodeLoad?> read)
    {
        if (read(_node.NameOf(new ReplicaId(replica))) is { } load) _reports[replica] = (load, Now);
    }

    private void OnCounted(Counted counted)
    {
        _isBusy = false;
        if (_node.Ring is not { Document: var ring } || _provider is not { } provider) return;
        if (counted.Failure is not null)
        {
            LogOnce($"Scaling is on hold because the node provider is not responding: {counted.Failure}");
            PublishState(ring, ScaleVerdict.ProviderError, $"the node provider is not responding: {counted.Failure}");
            return;
        }

        var outside = _peers.Waiting.Outside(_node.Ring).Select(waiting => waiting.Card).ToList();
        switch (Fleet.Next(ring, counted.Count, provider.NameOf, outside, _wanted))
        {
            case FleetStep.Stop { Name: var name }:
                PublishState(ring, ScaleVerdict.Changing, $"{name} is being stopped");
                _wanted = null;
                Change(counted.Count, counted.Count - 1, $"{name} has left the ring");
                break;
            case FleetStep.Join { Cards: var cards }:
                PublishState(ring, ScaleVerdict.Changing, "new nodes are joining the ring");
                Propose($"Adding new nodes to the ring: {string.Join(", ", cards.Select(card => card.Name))}", before =>
                {
                    var due = cards.Where(card => before.Members.All(member => member.ReplicaId.Value != card.Replica)).ToList();
                    return due.Count == 0 ? null : RingChange.Apply(before, [.. due.Select(card => new JoinEdit(card))]);
                }, _wanted);
                break;
            case FleetStep.Wait { Reason: var reason }:
                Decide(ring, reason, counted.Count);
                break;
            default:
                _wanted = null;
                Decide(ring, null, counted.Count);
                break;
        }
    }

    private void Decide(RingDocument ring, string? change, int count)
    {
        var isMoving = change is null && ring.Partitions.Any(partition => partition.Phase != MovePhase.None);
        var newestNode = count > 0 ? _provider?.NameOf(count - 1) : null;
        var load = LoadOf(ring, isMoving ? "partitions are moving" : change) with { NewestNode = newestNode };
        var decision = _autoscaler.Decide(load, Now);
        Publish(decision, load);
        if (_provider is not { } provider)
        {
            var isChange = decision.Verdict is ScaleVerdict.Grow or ScaleVerdict.Shrink;
            var action = isChange ? $"Would scale to {decision.Nodes} nodes" : decision.Verdict.ToString();
            LogOnce($"{action}: {decision.Reason}", decision.Verdict);
            return;
        }

        switch (decision.Verdict)
        {
            case ScaleVerdict.Grow:
                _status.RecordAction(decision.Reason);
                Change(count, count + decision.Nodes - ring.Members.Count(member => member.TakesShare), decision.Reason);
                break;
            case ScaleVerdict.Shrink when count == 0:
                LogOnce("Cannot scale in, because the provider manages none of the ring's nodes");
                break;
            case ScaleVerdict.Shrink:
                _status.RecordAction(decision.Reason);
                var name = provider.NameOf(count - 1);
                Propose(
                    $"Removing {name} from the ring: {decision.Reason}",
                    before => Fleet.LatestOf(before, name) is { State: RingMemberState.Member }
                        ? RingChange.Apply(before, [new LeaveEdit(name)])
                        : null,
                    count - 1);
                break;
            default:
                LogOnce($"{decision.Verdict}: {decision.Reason}", decision.Verdict);
                break;
        }
    }

    private ClusterLoad LoadOf(RingDocument ring, string? change)
    {
        var members = ring.Members.Where(member => member.TakesShare).ToList();
        var since = Now - (long)Math.Max(ReportsKept * _settings.Interval.TotalMilliseconds, MinimumReportLifetime.TotalMilliseconds);
        foreach (var (replica, _) in _reports.Where(report => report.Value.At < since).ToList()) _reports.Remove(replica);
        var reported = members.ToLookup(member => _reports.ContainsKey(member.ReplicaId.Value));
        ImmutableArray<NodeLoad> loads = [.. reported[true].Select(member => _reports[member.ReplicaId.Value].Load)];
        return new ClusterLoad(members.Count, ring.Replicas, loads, [.. reported[false].Select(member => member.Name)], change)
        {
            MoveTime = MoveTimeOf(loads),
        };
    }

    /// <summary>Estimates how long one more node takes to receive its share of the data under load.</summary>
    private TimeSpan MoveTimeOf(ImmutableArray<NodeLoad> loads) =>
        MoveEstimate.UnderLoad(loads.Sum(load => (double)load.DataBytes) / (loads.Length + 1), _node.Settings.Transfers.BytesPerSecond);

    /// <summary>Publishes a state in which the load is not evaluated.</summary>
    private void PublishState(RingDocument ring, ScaleVerdict verdict, string reason)
    {
        var load = LoadOf(ring, null);
        Publish(new ScaleDecision(verdict, load.Nodes, reason), load);
    }

    private void Publish(ScaleDecision decision, ClusterLoad load)
    {
        // The ring does not include nodes that are still starting, so a change keeps the node count that began it.
        _growingTo = decision.Verdict switch
        {
            ScaleVerdict.Grow when _provider is not null => decision.Nodes,
            ScaleVerdict.Changing or ScaleVerdict.ProviderError => _growingTo,
            ScaleVerdict.MissingReports when load.Change is not null => _growingTo,
            _ => null,
        };
        _status.Publish(decision with { Nodes = _growingTo ?? decision.Nodes }, load.MoveTime);
    }

    /// <summary>Tells the provider to change the node count.</summary>
    private void Change(int from, int to, string reason)
    {
        var provider = _provider!;
        var description = FormattableString.Invariant($"Scaling from {from} to {to} nodes: {reason}");
        Begin(description, async cancellation =>
        {
            await provider.ChangeAsync(from, to, reason, cancellation).ConfigureAwait(false);
            return new Acted(description, null, to > from ? to : null);
        });
    }

    /// <summary>Proposes a ring change.</summary>
    /// <param name="description">A description for the log.</param>
    /// <param name="change">The change.</param>
    /// <param name="wanted">The provider's target node count once the change is decided; null to leave it unchanged.</param>
    private void Propose(string description, RingUpdate change, int? wanted)
    {
        Begin(description, async cancellation =>
        {
            await _changes.ProposeAsync(change, cancellation).ConfigureAwait(false);
            return new Acted(description, null, wanted);
        });
    }

    private void Begin(string description, Func<CancellationToken, Task<Acted>> act)
    {
        LogOnce(description);
        _isBusy = true;
        Call(act, failure => new Acted(description, failure, null));
    }

    private void OnActed(Acted acted)
    {
        _isBusy = false;
        if (acted.Wanted is { } wanted) _wanted = wanted;
        if (acted.Failure is null) return;
        _log.Warning("Autoscaler: a step failed and will be retried ({0}): {1}", acted.Description, acted.Failure);
        _status.RecordAction($"a step failed and will be retried ({acted.Description}): {acted.Failure}");
        _autoscaler.RestartCooldown(Now);
    }

    /// <summary>Logs a message, unless it repeats the last one.</summary>
    /// <param name="description">The message.</param>
    /// <param name="verdict">If set, a message with the same verdict counts as a duplicate even if its numbers differ.</param>
    private void LogOnce(string description, object? verdict = null)
    {
        var key = verdict?.ToString() ?? description;
        if (key == _lastLogged) return;
        _lastLogged = key;
        _log.Info("Autoscaler: {0}", description);
    }

    /// <summary>Runs a call on the thread pool, for at most <see cref="CallTimeout"/>, and sends this actor the outcome.</summary>
    private void Call<T>(Func<CancellationToken, Task<T>> call, Func<string, T> failed)
        where T : notnull
    {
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
