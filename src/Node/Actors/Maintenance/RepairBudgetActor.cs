using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// The cluster singleton that limits the number of concurrent repair jobs (<see cref="RepairBudget"/>). While it is unavailable, no job
/// starts an exchange; nothing else is affected.
/// </summary>
/// <remarks>
/// <code>
/// SlotWanted     from a repair job   -> SlotGranted, if a slot is available
/// SlotReturned   from a repair job
/// </code>
/// </remarks>
internal sealed class RepairBudgetActor : ReceiveActor
{
    public RepairBudgetActor(NodeContext node)
    {
        var settings = node.Settings.RepairJobs;
        var budget = new RepairBudget(settings.Places, (long)settings.Lease.TotalMilliseconds, Monotonic.Milliseconds(node.Time));
        Receive<SlotWanted>(wanted =>
        {
            if (budget.Request(wanted.Partition, wanted.Urgency, wanted.IsHolder, Monotonic.Milliseconds(node.Time)))
                Sender.Tell(new SlotGranted(wanted.Partition));
        });
        Receive<SlotReturned>(returned => budget.Return(returned.Partition));
    }

    public static Props Props(NodeContext node) => Akka.Actor.Props.Create(() => new RepairBudgetActor(node));
}
