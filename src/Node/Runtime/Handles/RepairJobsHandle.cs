using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>The repair jobs of the current actor system. Thread-safe.</summary>
/// <param name="exchange">The host's service that runs the jobs' exchanges; null for the node's own.</param>
internal sealed class RepairJobsHandle(IPartitionExchange? exchange)
{
    public IPartitionExchange? Exchange => exchange;

    /// <summary>Forwards each <see cref="RepairOrder"/> to its job; null until the node has a ring, or if the jobs are disabled.</summary>
    public IActorRef? Orders { get; private set; }

    public void Attach(IActorRef orders) => Orders = orders;
}
