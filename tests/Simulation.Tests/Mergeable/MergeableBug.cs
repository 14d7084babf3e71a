using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A bug that is planted around the shipped code, to prove that the <see cref="MergeableOracle"/> finds it.</summary>
internal enum MergeableBug
{
    None,

    /// <summary>A coordinator recognizes its own attempts, but a merge counts those of different coordinators separately.</summary>
    DuplicatesNotCanceled,

    /// <summary>A client reuses the writer of a retried update, whose next update then replaces the evidence of the duplicate.</summary>
    WriterReusedAfterRetry,

    /// <summary>A removal without a context applies only to what the coordinator's own replica holds.</summary>
    RemovalWithoutRead,

    /// <summary>A removal also removes the additions that its context has not seen.</summary>
    RemovalIgnoresContext,

    /// <summary>Replicas keep only the latest sibling.</summary>
    SiblingsDropped,

    /// <summary>An update of a value that has expired on its own replica discards that value everywhere.</summary>
    ExpiryForgetsGenerations,

    /// <summary>A tombstone keeps neither the recent writes nor the pending removals.</summary>
    DeleteForgetsHistory,

    /// <summary>A delete does not cover the value that the key had while it was strong.</summary>
    DeleteMissesStrongValue,
}

internal static class MergeableBugs
{
    /// <summary>A request as a buggy coordinator or replica sees it.</summary>
    public static IProtocolMessage Alter(MergeableBug bug, SimNode node, IProtocolMessage request) => (bug, request) switch
    {
        (MergeableBug.DuplicatesNotCanceled, MergeableUpdate { WriteId: { } id } update) =>
            update with { WriteId = id with { Source = PerNode(id.Source, node) } },
        (MergeableBug.RemovalWithoutRead, AssignDotRequest dot) when IsBlindRemoval(dot.Write) =>
            dot with { Supersedes = VersionVector.Empty, Observed = dot.Observed with { Record = null } },
        (MergeableBug.RemovalIgnoresContext, MergeableUpdate update) => update with { Context = default },
        (MergeableBug.ExpiryForgetsGenerations, AssignDotRequest { Write: MergeableUpdate } dot) => dot with { KeepsHistory = false },
        (MergeableBug.DeleteForgetsHistory, AssignDotRequest { Write: Delete } dot) => dot with { KeepsHistory = false },
        (MergeableBug.DeleteMissesStrongValue, AssignDotRequest { Write: Delete } dot) =>
            dot with { Supersedes = dot.Supersedes.Without(new HashSet<VersionActor> { VersionActor.Agreement }) },
        _ => request,
    };

    private static bool IsBlindRemoval(WriteRequest write) => write is MergeableUpdate { Removals.IsEmpty: false, Context.IsEmpty: true };

    private static Guid PerNode(Guid source, SimNode node)
    {
        var bytes = source.ToByteArray();
        bytes[8] ^= (byte)node.Id.Value;
        return new Guid(bytes);
    }
}
