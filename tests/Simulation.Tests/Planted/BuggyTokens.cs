using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Injects the run's planted bug by altering the context in a coordinator's response.</summary>
internal static class BuggyTokens
{
    public static ClientReply Alter(SimNode node, string key, ClientReply reply) => (node.Simulation.Bug, reply) switch
    {
        (PlantedBug.MissingKeyHasNoContext, NotFound none) when ContextSeal.CoversNothing(none.Context) => none with { Context = default },
        (PlantedBug.WriteContextCoversSiblings, WriteDone { Siblings: > 1 } done) when node.Disk.RowOf(key) is { } row =>
            done with { Context = node.Ring.ContextCodec.Seal(new CausalContext(row.Record.Vector, Simulation.TokenOf(key), 0)) },
        _ => reply,
    };
}
