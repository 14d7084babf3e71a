using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The next step in reconciling the provider's nodes with the ring. The autoscaler makes no new decision until they match.
/// </summary>
internal abstract record FleetStep
{
    /// <summary>Nothing to do: ring and provider agree, and no partition is moving.</summary>
    internal sealed record Ready : FleetStep;

    /// <summary>Wait for a change that completes by itself.</summary>
    /// <param name="Reason">A clause that describes what is pending.</param>
    internal sealed record Wait(string Reason) : FleetStep;

    /// <summary>Add started nodes that are waiting to join the ring.</summary>
    internal sealed record Join(ImmutableArray<MemberCard> Cards) : FleetStep;

    /// <summary>Stop the node with the highest number, which has left the ring.</summary>
    internal sealed record Stop(string Name) : FleetStep;
}

/// <summary>
/// Compares the ring with the nodes that a provider runs. The next step depends only on their current state, so an autoscaler that starts
/// on another node continues where the previous one stopped.
/// </summary>
/// <remarks>
/// That state does not show whether a node whose name was removed from the ring has just left or was started to rejoin. The autoscaler
/// remembers this. If it does not know, it assumes that the node has left and stops it. At worst, the node is started again.
/// </remarks>
internal static class Fleet
{
    /// <summary>The next step.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="count">How many nodes the provider is told to run.</param>
    /// <param name="nameOf">The names of the provider's nodes, by number.</param>
    /// <param name="outside">Nodes that run and are not in the ring.</param>
    /// <param name="wanted">How many nodes this autoscaler has decided on; null if that decision has been carried out.</param>
    public static FleetStep Next(
        RingDocument ring, int count, Func<int, string> nameOf, IReadOnlyCollection<MemberCard> outside, int? wanted)
    {
        var last = count > 0 ? nameOf(count - 1) : "";
        if (count > 0 && count > (wanted ?? 0) && LatestOf(ring, last) is { State: RingMemberState.Removed })
            return new FleetStep.Stop(last);

        var absent = Enumerable.Range(0, count).Where(number => LatestOf(ring, nameOf(number)) is not { IsPresent: true }).ToList();
        // A provider cannot stop a lost node that has a member after it. The node may never return, so nothing waits for it.
        var lastMember = Enumerable.Range(0, count).Except(absent).DefaultIfEmpty().Max();
        var gaps = absent.FindAll(number => number < lastMember && LatestOf(ring, nameOf(number)) is not null);
        var joiners = absent
            .Where(number => number < wanted || gaps.Contains(number) || LatestOf(ring, nameOf(number)) is null)
            .Select(number => outside.LastOrDefault(card => card.Name == nameOf(number)))
            .OfType<MemberCard>().ToImmutableArray();
        if (joiners.Length > 0) return new FleetStep.Join(joiners);
        absent.RemoveAll(gaps.Contains);
        var names = string.Join(", ", absent.Select(nameOf));
        if (absent.Count > 0) return new FleetStep.Wait($"{names} {(absent.Count == 1 ? "is" : "are")} not in the ring yet");

        var settling = ring.Members.FirstOrDefault(
            member => member.State is RingMemberState.Joining or RingMemberState.Leaving or RingMemberState.Lost);
        if (settling is not null) return new FleetStep.Wait($"{settling.Name} is {settling.State.ToString().ToLowerInvariant()}");
        return ring.Partitions.Any(partition => partition.Phase != MovePhase.None)
            ? new FleetStep.Wait("partitions are moving")
            : new FleetStep.Ready();
    }

    /// <summary>The latest member with a name. Earlier ones have left the ring.</summary>
    public static RingMember? LatestOf(RingDocument ring, string name) => ring.Members.LastOrDefault(member => member.Name == name);
}
