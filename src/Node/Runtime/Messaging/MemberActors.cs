using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Queries the actor that has the same path on every member.</summary>
internal sealed class MemberActors(ActorSystem system, MemberAddresses addresses, string path, TimeSpan timeout)
{
    /// <summary>Returns null on timeout, if another node has the member's address, or if the local actor system terminates.</summary>
    public async Task<NodeReport?> AskAsync(RingMember member, object query)
    {
        var (self, target) = (Cluster.Get(system).SelfAddress, addresses.Of(member));
        var actor = system.ActorSelection(new RootActorPath(new Address(self.Protocol, self.System, target.Host, target.Port)) + path);
        try
        {
            var report = await actor.Ask<NodeReport>(query, timeout).ConfigureAwait(false);
            return report.Replica == member.ReplicaId.Value ? report : null;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }
}
