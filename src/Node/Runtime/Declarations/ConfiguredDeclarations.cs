using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Adds the declarations in this node's settings that the ring lacks. It ignores the staged edits.</summary>
/// <remarks>It forgets a declaration once it is met, so it does not undo an operator's later change until the node restarts.</remarks>
internal static class ConfiguredDeclarations
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static async Task ApplyAsync(NodeParts node, ILoggingAdapter log, Task stopped)
    {
        var wanted = node.Context.Settings.Cluster.Declarations;
        string? lastFailure = null;
        using var timer = new PeriodicTimer(Interval, node.Context.Time);
        while (!wanted.IsEmpty && await timer.WaitForNextTickAsync().ConfigureAwait(false) && !stopped.IsCompleted)
        {
            if (node.Lifecycle.Phase != NodePhase.Serving || node.Context.Ring is not { } ring) continue;
            wanted = [.. DeclarationPlan.Of(wanted, ring.Document).Additions];
            if (wanted.IsEmpty) return;
            try
            {
                await node.RingChanges.ProposeAsync(before => DeclarationEdits.AddAllowed(before, wanted)).ConfigureAwait(false);
            }
            catch (RingChangeException failure)
            {
                if (failure.Message != lastFailure) log.Warning("Cannot apply {0} yet: {1}", DeclarationSettings.Key, failure.Message);
                lastFailure = failure.Message;
            }
        }
    }
}
