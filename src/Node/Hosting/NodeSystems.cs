using System.Collections.Immutable;
using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// A node's actor systems, one after the other. When the other nodes have shut one out of their Akka cluster, a new one takes its place. The stores
/// and the HTTP API stay open.
/// </summary>
/// <remarks>
/// <para>The steps and their order keep the data correct:</para>
/// <list type="number">
/// <item>New requests wait, and those under way have a moment to finish.</item>
/// <item>The old actor system ends, and with it the only writers of the stores.</item>
/// <item>All writes that the old actors had handed to the stores become durable. Then the dot epoch is raised, so no dot is given twice.</item>
/// <item>The new actor system starts. As after a restart, it reads from other owners before it overwrites keys whose writes it may have missed.</item>
/// </list>
/// </remarks>
internal sealed class NodeSystems : IAsyncDisposable
{
    private const int StartAttempts = 10;

    /// <summary>How long requests under way may take before the old actor system ends.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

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
    /// Completes when the current actor system ends for another reason than being shut out, or the node stops. Faults with
    /// <see cref="NodeStartException"/> if no new actor system can be started.
    /// </summary>
    public Task WhenEnded { get; }

    /// <summary>Starts the first actor system.</summary>
    public static async Task<NodeSystems> StartAsync(NodeParts node, ILoggerFactory loggers, CancellationToken cancellationToken) =>
        new(node, loggers, await NodeSystem.StartAsync(node, loggers, AkkaKvHosting.SeedsOf(node.Context.Settings), cancellationToken).ConfigureAwait(false));

    /// <summary>Lets the current actor system leave the Akka cluster, and ends it.</summary>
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
            var shutOut = _node.Life.WhenShutOut;
            if (await Task.WhenAny(shutOut, Current.WhenTerminated, _stopping.Task).ConfigureAwait(false) != shutOut) return;
            await ReplaceAsync(await shutOut.ConfigureAwait(false)).ConfigureAwait(false);
        }
    }

    private async Task ReplaceAsync(NodeDowned shutOut)
    {
        _log.LogWarning("The actor system is made anew, because {Reason}. The stores and the HTTP API stay open", shutOut.Reason);
        await _node.Traffic.Router.WithdrawAsync(Patience).ConfigureAwait(false);
        await _system.AbandonAsync().ConfigureAwait(false);
        _node.Context.Meters.Rejoins.Add(1);
        await _node.Life.RestartAsync().ConfigureAwait(false);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                _system = await NodeSystem.StartAsync(_node, _loggers, SeedsFor(shutOut), CancellationToken.None).ConfigureAwait(false);
                _log.LogInformation("The new actor system has started");
                return;
            }
            catch (Exception e) when (attempt < StartAttempts)
            {
                // The port of the old actor system may not be free yet.
                _log.LogWarning("The actor system cannot be started ({Attempt} of {Attempts}): {Message}", attempt, StartAttempts, e.GetBaseException().Message);
                await Task.WhenAny(Task.Delay(StartPause), _stopping.Task).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                throw new NodeStartException(
                    $"The node '{_node.Context.Settings.Name}' was shut out of the cluster ({shutOut.Reason}) and cannot start another actor system: " +
                    $"{e.GetBaseException().Message}. Start it again.", e);
            }
        }
    }

    /// <summary>
    /// The nodes to rejoin through. This node is its own seed only if the ring has no other member: otherwise it would form a second Akka cluster.
    /// </summary>
    private ImmutableArray<string> SeedsFor(NodeDowned shutOut)
    {
        var others = (_node.Context.Ring?.Members ?? []).Where(member => member.ReplicaId != _node.Context.Self).ToList();
        var through = others.Where(member => shutOut.Through.Contains(member.ReplicaId)).ToList();
        return others.Count == 0
            ? AkkaKvHosting.SeedsOf(_node.Context.Settings)
            : [.. (through.Count > 0 ? through : others).Select(_node.Peers.Addresses.Of).Select(at => FormattableString.Invariant($"{at.Host}:{at.Port}"))];
    }
}
