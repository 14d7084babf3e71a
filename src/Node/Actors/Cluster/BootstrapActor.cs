using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/bootstrap</c>: scales new StatefulSets to the <c>akkakv.cluster.expect</c> nodes that the first ring needs. The
/// manifests can therefore omit the replica count, which every later apply would reset.
/// </summary>
internal sealed class BootstrapActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(30);

    public BootstrapActor(NodeContext node)
    {
        var log = Context.GetLogger();
        var lastError = "";
        Receive<Tick>(_ =>
        {
            if (node.Ring is not null) Context.Stop(Self);
            else Task.Run(() => ScaleAsync(node.Settings)).PipeTo(Self, success: () => new Done(null), failure: e => new Done(e.Message));
        });
        Receive<Done>(done =>
        {
            if (done.Error is not { } error)
            {
                Context.Stop(Self);
                return;
            }

            if (error != lastError) log.Warning("Cannot start the other nodes of the first ring; will retry: {0}", error);
            lastError = error;
            Timers.StartSingleTimer(nameof(Tick), Tick.Instance, RetryInterval);
        });
    }

    private sealed record Done(string? Error) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node) => Akka.Actor.Props.Create(() => new BootstrapActor(node));

    /// <inheritdoc/>
    protected override void PreStart() => Self.Tell(Tick.Instance);

    private static async Task ScaleAsync(NodeSettings settings)
    {
        using var limit = new CancellationTokenSource(AttemptTimeout);
        var providers = NodeProviders.Create(settings.Autoscale);
        try
        {
            var needed = (settings.Cluster.Expect + providers.Length - 1) / providers.Length;
            foreach (var provider in providers)
            {
                // A count of 0 means that an operator is shutting the cluster down.
                var count = await provider.CountAsync(limit.Token).ConfigureAwait(false);
                if (count > 0 && count < needed)
                    await provider.ChangeAsync(count, needed, "the first ring needs more nodes", limit.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            foreach (var provider in providers) provider.Dispose();
        }
    }
}
