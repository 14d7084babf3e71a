using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// Runs a node's actor system and replaces it whenever the node is downed. The stores and the HTTP API stay open.
/// </summary>
/// <remarks>
/// <para>Correctness depends on the order of these steps:</para>
/// <list type="number">
/// <item>New requests wait, and in-flight requests get a short grace period.</item>
/// <item>The old actor system terminates. Its actors were the only writers to the stores.</item>
/// <item>All writes submitted by the old actors become durable. The dot epoch is then raised, so no dot is assigned twice.</item>
/// <item>The new actor system starts. As after a restart, it reads from other replicas before it overwrites a key whose writes it may have
/// missed.</item>
/// </list>
/// </remarks>
internal sealed class NodeSystems : IAsyncDisposable
{
    private const int StartAttempts = 10;

    /// <summary>How long in-flight requests may run before the old actor system is terminated.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StartPause = TimeSpan.FromSeconds(1);

    private readonly NodeParts _node;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _log;
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile NodeSystem _system;

    private NodeSystems(NodeParts node, ILoggerFactory loggers, NodeSystem first)
    {
        _node = node;
        _loggers = loggers;
        _log = loggers.CreateLogger<NodeSystems>();
        _system = first;
        WhenEnded = RunAsync();
    }

    public ActorSystem Current => _system.System;

    /// <summary>
    /// Completes when the node stops, or when the current actor system terminates for any reason other than downing. Faults with
    /// <see cref="NodeStartException"/> if a new actor system cannot be started.
    /// </summary>
    public Task WhenEnded { get; }

    /// <summary>Starts the first actor system.</summary>
    public static async Task<NodeSystems> StartAsync(NodeParts node, ILoggerFactory loggers, CancellationToken cancellationToken) =>
        new(node, loggers, await NodeSystem.StartAsync(node, loggers, cancellationToken).ConfigureAwait(false));

    /// <summary>Leaves the Akka cluster and terminates the current actor system.</summary>
    public async ValueTask DisposeAsync()
    {
        _stopping.TrySetResult();
        await WhenEnded.ContinueWith(_ => { }, TaskScheduler.Default).ConfigureAwait(false);
        await _system.StopAsync().ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        while (true)
        {
            var downed = _node.Lifecycle.WhenDowned;
            if (await Task.WhenAny(downed, Current.WhenTerminated, _stopping.Task).ConfigureAwait(false) != downed) return;
            await ReplaceAsync(await downed.ConfigureAwait(false)).ConfigureAwait(false);
        }
    }

    private async Task ReplaceAsync(NodeDowned downed)
    {
        _log.LogWarning("Restarting the actor system because {Reason}. The stores and the HTTP API stay open", downed.Reason);
        await _node.Traffic.Router.WithdrawAsync(GracePeriod).ConfigureAwait(false);
        await _system.AbandonAsync().ConfigureAwait(false);
        _node.Context.Meters.Rejoins.Add(1);
        await _node.Lifecycle.RestartAsync(downed).ConfigureAwait(false);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                _system = await NodeSystem.StartAsync(_node, _loggers, CancellationToken.None).ConfigureAwait(false);
                _log.LogInformation("The new actor system has started");
                return;
            }
            catch (Exception e) when (attempt < StartAttempts)
            {
                // The port of the old actor system may not be free yet.
                _log.LogWarning(
                    "Failed to start the actor system (attempt {Attempt} of {Attempts}): {Message}",
                    attempt, StartAttempts, e.GetBaseException().Message);
                await _stopping.Task.WaitAsync(StartPause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                throw new NodeStartException(
                    $"The node '{_node.Context.Settings.Name}' was downed ({downed.Reason}) and cannot restart its actor system: " +
                    $"{e.GetBaseException().Message}. Restart the node.", e);
            }
        }
    }
}
