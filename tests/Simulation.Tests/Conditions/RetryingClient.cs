using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A client in one data center that sends each attempt to a random node there, as through a load balancer.</summary>
internal sealed class RetryingClient(Simulation simulation)
{
    private const int PatienceMicroseconds = 400_000;

    private readonly WriteIdSource _writeIds = new(simulation.Chance.Guid()) { Time = new NodeClock(simulation.Events) };

    public string DataCenter { get; } = simulation.Chance.OneOf(simulation.Members).DataCenter;

    private Chance Chance => simulation.Chance;

    public static List<string> ValuesOf(ClientReply reply) => reply is Found found
        ? [.. found.Versions.Where(version => !version.IsDeleted).Select(version => Encoding.UTF8.GetString(version.Value.Span))]
        : [];

    public WriteId NextId() => _writeIds.NextStamp();

    /// <summary>Sends one attempt. A node that does not respond counts as a timeout.</summary>
    public void Send(ClientRequest request, Action<ClientReply> then)
    {
        var isOver = false;

        // The ring decides, because a replacement joins the data center of the member that it replaces.
        var nodes = simulation.Nodes.Where(node => node.Ring.MemberOf(node.Id)?.DataCenter == DataCenter).ToList();
        simulation.Submit(Chance.OneOf(nodes.Count > 0 ? nodes : simulation.Members), new Call { Request = request }, End);
        simulation.Events.After(PatienceMicroseconds, () => End(new RequestTimeout(0, 0)));

        void End(ClientReply reply)
        {
            if (isOver) return;
            isOver = true;
            then(reply);
        }
    }

    /// <summary>Sends a write, and retries it a few times while its outcome is unknown.</summary>
    public void Write(WriteRequest write, Action<ClientReply> then)
    {
        var sentAt = simulation.Events.Now;
        Send(write, reply =>
        {
            if (reply is RequestTimeout) Retry(write, sentAt, Chance.Between(0, 2), then);
            else then(reply);
        });
    }

    /// <summary>Sends a write again. Only a success reveals its outcome.</summary>
    /// <param name="write">The first attempt.</param>
    /// <param name="sentAt">When it was sent, in microseconds.</param>
    /// <param name="further">How many more retries may follow.</param>
    /// <param name="then">Receives the success or a timeout.</param>
    public void Retry(WriteRequest write, long sentAt, int further, Action<ClientReply> then)
    {
        // An HTTP client tells the age by the stamp of its ID, so its clock must agree with the nodes' clocks.
        var tellsAge = simulation.Faults.ClockLagMilliseconds > 0 || Chance.Of(0.5);
        var age = tellsAge ? WriteRetries.ToAge((simulation.Events.Now - sentAt) / 1_000) : 0;
        simulation.Checker.Cover("write retried");
        Send(write with { WriteId = write.WriteId!.Value.AsRetry(), AgeMilliseconds = age }, reply =>
        {
            if (reply is RequestFailure { IsTransient: true } && further > 0) Retry(write, sentAt, further - 1, then);
            else then(WriteRetries.Report(reply, isUncertain: true));
        });
    }
}
