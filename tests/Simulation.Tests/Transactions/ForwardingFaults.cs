using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Delays and duplicates forwarded requests, and loses their responses.</summary>
internal sealed class ForwardingFaults(TransactionRun run)
{
    private Chance Chance => run.Simulation.Chance;

    public async Task<ReplicaReply> SendAsync(ForwardCommands request, Func<ForwardCommands, Task<ReplicaReply>> deliver)
    {
        var fault = run.IsHealed ? null : Chance.OneOf([null, null, null, "delayed", "duplicated", "response lost"]);
        if (fault is "delayed" or "duplicated") run.Simulation.Events.After(Chance.Between(100, Chance.OneOf([10_000, 700_000])), () => _ = deliver(request));
        var reply = fault == "delayed" ? SimRedisPeers.Lost : await deliver(request);
        run.Cover($"forwarded: {fault ?? reply.GetType().Name}");
        if (fault == "response lost") reply = SimRedisPeers.Lost;
        return reply is ReplicaRefusal && run.Bugs.Bug == TransactionBug.ForwardedRequestIsNotSettled ? new ForwardedReplies(new()) : reply;
    }
}
