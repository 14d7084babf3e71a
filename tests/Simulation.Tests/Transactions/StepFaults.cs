using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Faults between the steps of a transaction, which randomly timed faults would rarely hit.</summary>
internal sealed class StepFaults(TransactionRun run, Chance chance)
{
    private readonly double _delay = chance.OneOf([0, 0.05, 0.3]);
    private readonly double _loss = chance.OneOf([0, 0, 0.01, 0.04]);
    private readonly double _duplication = chance.OneOf([0, 0.1]);
    private readonly double _crash = chance.OneOf([0, 0.003, 0.015]);
    private readonly double _pause = chance.OneOf([0, 0, 0.01]);

    /// <summary>Until when a node's requests for a key, and their retries, get no response; and whether they arrive.</summary>
    private readonly Dictionary<(SimNode, Token), (long Until, bool Arrives)> _outages = [];

    private long Now => run.Simulation.Events.Now;

    public async Task<ClientReply> SendAsync(SimNode node, ClientRequest step, Func<IProtocolMessage, Task<ClientReply>> send)
    {
        if (run.IsHealed) return await send(step);
        if (chance.Of(_delay)) await node.Transactions.DelayAsync(chance.Between(1, 40));
        if (step is WriteRequest { WriteId: { } id } write && chance.Of(_duplication))
        {
            // A request is duplicated only by a retry, whose sender knows that.
            step = write with { WriteId = id.AsRetry() };
            node.Later(chance.Between(1_000, 300_000), () => send(run.Bugs.DelayedCopyOf(write)));
        }

        if (await IsLostAsync((node, Token.Of(step.Key.Span)), step, send)) return new RequestTimeout(0, 0);
        var reply = await send(step);
        if (!run.IsHealed) Disturb(node);
        return reply is RequestFailure { Outcome: AttemptOutcome.NotApplied } && step is WriteRequest { WriteId.IsRetry: true } ? new RequestTimeout(0, 0) : reply;
    }

    /// <summary>A vector is never resent, but it may arrive long after its sender has given up, and has resent its steps.</summary>
    public async Task<ClientReply> SendAsync(SimNode node, StepVector vector, Func<IProtocolMessage, Task<ClientReply>> send)
    {
        if (run.IsHealed) return await send(vector);
        if (chance.Of(_delay)) await node.Transactions.DelayAsync(chance.Between(1, 40));
        if (chance.Of(_duplication))
        {
            node.Later(chance.Between(1_000, 300_000), () => send(vector));
            return new RequestTimeout(0, 0);
        }

        var link = (node, Token.Of(vector.Steps[0].Key.Span));
        if (await IsLostAsync(link, vector, send)) return new RequestTimeout(0, 0);
        var reply = await send(vector);
        if (!run.IsHealed) Disturb(node);
        return reply;
    }

    private async Task<bool> IsLostAsync((SimNode Node, Token) link, IProtocolMessage request, Func<IProtocolMessage, Task<ClientReply>> send)
    {
        if (chance.Of(_loss)) _outages[link] = (Now + chance.OneOf([0, 100_000, 2_500_000]), chance.Of(0.5));
        if (!_outages.TryGetValue(link, out var outage) || Now > outage.Until) return false;
        if (outage.Arrives) _ = send(request);
        await link.Node.Transactions.DelayAsync(30);
        return true;
    }

    private void Disturb(SimNode node)
    {
        var events = run.Simulation.Events;
        if (chance.Of(_crash))
        {
            node.Later(chance.Between(0, 1_000), node.Crash);
            events.After(chance.Between(5_000, 300_000), () => node.WhenRunning(() =>
            {
                if (!node.IsUp) node.Start();
            }));
        }
        else if (chance.Of(_pause))
        {
            node.Pause();
            events.After(chance.Between(50_000, 1_500_000), node.Resume);
        }
    }
}
