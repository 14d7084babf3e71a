using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reuses an <see cref="AkkaView"/> until the Akka cluster, the ring or an address changes. Not thread-safe.</summary>
internal sealed class AkkaViewCache(Cluster cluster, ReplicaId self, MemberAddresses addresses)
{
    private (ClusterEvent.CurrentClusterState State, Ring Ring, int AddressVersion, AkkaView View)? _cached;

    /// <summary>A snapshot of Akka's cluster state.</summary>
    public AkkaView Get(Ring ring)
    {
        var (state, version) = (cluster.State, addresses.Version);
        if (_cached is { } cached && ReferenceEquals(cached.State, state) && cached.Ring == ring && cached.AddressVersion == version)
            return cached.View;
        var replicas = addresses.Owners(ring);
        var view = new AkkaView(self, cluster.SelfAddress, cluster.SelfUniqueAddress.Uid, state.Members.Select(member => new AkkaMember(
            member.Address, member.UniqueAddress.Uid, member.Status, state.Unreachable.Contains(member),
            replicas.TryGetValue(new NodeAddress(member.Address.Host ?? "", member.Address.Port ?? 0), out var replica) ? replica : null)));
        _cached = (state, ring, version, view);
        return view;
    }
}
