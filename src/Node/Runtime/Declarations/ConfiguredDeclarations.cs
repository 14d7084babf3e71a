using System.Collections.Immutable;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Adds what this node's settings need and the ring lacks: the declarations, and the rules of the Redis databases. It ignores the staged
/// edits.
/// </summary>
/// <remarks>It forgets a declaration once it is met, so it does not undo an operator's later change until the node restarts.</remarks>
internal static class ConfiguredDeclarations
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static async Task ApplyAsync(NodeParts node, ILoggingAdapter log, Task stopped)
    {
        var declared = node.Context.Settings.Cluster.Declarations;
        var redis = node.Context.Settings.Redis;
        if (declared.IsEmpty && redis is null) return;
        string? lastFailure = null;
        using var timer = new PeriodicTimer(Interval, node.Context.Time);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false) && !stopped.IsCompleted)
        {
            if (node.Lifecycle.Phase != NodePhase.Serving || node.Context.Ring is not { } ring) continue;
            declared = [.. DeclarationPlan.Of(declared, ring.Document).Additions];
            if (Wanted(ring.Document).IsEmpty) return;
            try
            {
                await node.RingChanges.ProposeAsync(before => DeclarationEdits.AddAllowed(before, Wanted(before))).ConfigureAwait(false);
            }
            catch (RingChangeException failure)
            {
                if (failure.Message != lastFailure)
                    log.Warning("Cannot apply {0} or the rule of the Redis databases yet: {1}", DeclarationSettings.Key, failure.Message);
                lastFailure = failure.Message;
            }
        }

        ImmutableArray<Declaration> Wanted(RingDocument ring)
        {
            var rules = ConflictRuleSettings.WithDeclared(ring.DeferredRules?.Rules ?? ring.ConflictRules, declared);
            return declared.AddRange(RedisRules.Missing(rules, redis));
        }
    }
}
