namespace AkkaKv.Simulation.Tests;

/// <summary>A cluster configuration to run seeds against.</summary>
/// <param name="Nodes">The number of nodes, assigned to data centers round-robin.</param>
/// <param name="Replicas">N in each data center.</param>
/// <param name="WriteQuorum">The default W.</param>
/// <param name="ReadQuorum">The default R.</param>
/// <param name="DataCenters">The number of data centers.</param>
internal sealed record ClusterShape(int Nodes, int Replicas, int WriteQuorum, int ReadQuorum, int DataCenters = 1);
