namespace AkkaKv.Node;

/// <summary>Answers the first questions of an incident for the whole cluster: who sends what, what is slow, and what is large.</summary>
internal sealed class ClientDiagnostics
{
    public ClientDiagnostics(NodeContext node, NodeDisk disk, PeerTable peers, Traffic traffic, MemberActors actors)
    {
        Members = new MemberQueries(node, peers, actors);
        traffic.Monitor.Fairness.LookForRemoteTenants = new RemoteTenants(node, traffic.Monitor, Members).Look;
        Clients = new ClusterClients(node.Settings.Name, traffic.Monitor, Members);
        SlowLog = new ClusterSlowLog(node, traffic.Monitor.SlowLog, Members);
        PrefixSizes = new ClusterPrefixSizes(node, disk, traffic.Router, Members);
    }

    public MemberQueries Members { get; }

    public ClusterClients Clients { get; }

    public ClusterSlowLog SlowLog { get; }

    public ClusterPrefixSizes PrefixSizes { get; }
}
