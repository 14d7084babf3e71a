using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/bootstrap</c>: starts the other pods of new StatefulSets (<see cref="Bootstrap"/>). It calls the API server only while
/// the node has no ring, or a member is unreachable.
/// </summary>
internal sealed class BootstrapActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly ImmutableArray<KubernetesNodeProvider> _providers;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>The errors of the latest check, so that a lasting one is logged once.</summary>
    private string[] _errors = [];

    public BootstrapActor(NodeContext node, PeerTable peers)
    {
        _node = node;
        _peers = peers;
        _providers = [.. NodeProviders.Create(node.Settings.Autoscale).Cast<KubernetesNodeProvider>()];
        Receive<Tick>(_ => Task.WhenAll(_providers.Select(CheckAsync)).PipeTo(Self, success: errors => new Checked(errors)));
        Receive<Checked>(OnChecked);
    }

    /// <param name="Errors">One for each StatefulSet; null if its check succeeded.</param>
    private sealed record Checked(string?[] Errors) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, PeerTable peers) => Akka.Actor.Props.Create(() => new BootstrapActor(node, peers));

    /// <summary>After an ordinary restart, the node reaches the other members before the first check.</summary>
    protected override void PreStart() =>
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, _node.Ring is null ? TimeSpan.Zero : CheckInterval);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var provider in _providers) provider.Dispose();
    }

    /// <summary>Returns the error, if any. One StatefulSet that is missing does not delay the others.</summary>
    private async Task<string?> CheckAsync(KubernetesNodeProvider provider)
    {
        var ring = _node.Ring;
        var needed = ring is not null
            ? Bootstrap.CountForMembers(provider.Names, ring.Document.Members, _peers.IsReachable)
            : Bootstrap.CountForFirstRing(_node.Settings.Cluster.Expect, _providers.Length);
        if (needed <= Bootstrap.DefaultCount) return null;

        using var limit = new CancellationTokenSource(AttemptTimeout);
        try
        {
            if (await Task.Run(() => provider.BootstrapAsync(needed, ring is not null, limit.Token)).ConfigureAwait(false))
                _log.Info("Scaled a new StatefulSet to start the pods up to {0}", provider.Names.Of(needed - 1));
            return null;
        }
        catch (Exception e)
        {
            return e.GetBaseException().Message;
        }
    }

    private void OnChecked(Checked result)
    {
        string[] errors = [.. result.Errors.OfType<string>()];
        foreach (var error in errors.Except(_errors)) _log.Warning("Cannot start the missing pods: {0}", error);
        _errors = errors;
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, CheckInterval);
    }
}
