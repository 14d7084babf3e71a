using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>Runs the exchanges and purge steps that repair jobs request.</summary>
/// <remarks>
/// <code>
/// ExchangeOrder   from a repair job on any node   -> ExchangeDone to the job
/// PurgeOrder      from a repair job on any node   -> PurgeDone to the job
/// </code>
/// <para>Bound: <see cref="MaximumOrders"/> concurrent orders; more are rejected. The <see cref="RepairBudget"/> allows far fewer.</para>
/// </remarks>
internal sealed class RepairWorkerActor : ReceiveActor, IDisposable
{
    public const string Path = "/user/akkakv/repair-worker";

    private const int MaximumOrders = 1024;
    private const string TooMany = "too many repair tasks are in progress on the node";

    private readonly CancellationTokenSource _stopped = new();
    private int _inFlight;

    public RepairWorkerActor(IPartitionExchange exchange, NodePurge purge)
    {
        Receive<ExchangeOrder>(order =>
        {
            if (_inFlight >= MaximumOrders)
            {
                Sender.Tell(new ExchangeDone(order.Number, Failed(TooMany)));
                return;
            }

            _inFlight++;
            var (job, self) = (Sender, Self);
            CompareAsync(exchange, order).PipeTo(self, sender: job);
        });
        Receive<PurgeOrder>(order =>
        {
            if (_inFlight >= MaximumOrders)
            {
                Sender.Tell(new PurgeDone(order.Number, new PurgeReport(PurgeOutcome.Failed, TooMany)));
                return;
            }

            _inFlight++;
            var (job, self) = (Sender, Self);
            PurgeAsync(purge, order).PipeTo(self, sender: job);
        });
        Receive<PurgeDone>(done =>
        {
            _inFlight--;
            Sender.Tell(done);
        });
        Receive<ExchangeDone>(done =>
        {
            _inFlight--;
            Sender.Tell(done);
        });
    }

    public static Props Props(IPartitionExchange exchange, NodePurge purge) =>
        Akka.Actor.Props.Create(() => new RepairWorkerActor(exchange, purge));

    /// <inheritdoc/>
    public void Dispose() => _stopped.Dispose();

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _stopped.Cancel();
        Dispose();
    }

    private async Task<ExchangeDone> CompareAsync(IPartitionExchange exchange, ExchangeOrder order)
    {
        try
        {
            var report = await exchange.CompareAsync(order.Partition, order.Peer, ExchangeMode.Both, _stopped.Token).ConfigureAwait(false);
            return new ExchangeDone(order.Number, report);
        }
        catch (Exception e)
        {
            return new ExchangeDone(order.Number, Failed(e.Message));
        }
    }

    private async Task<PurgeDone> PurgeAsync(NodePurge purge, PurgeOrder order)
    {
        try
        {
            return new PurgeDone(order.Number, await purge.TakeStepAsync(order.Partition, order.Run, _stopped.Token).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            return new PurgeDone(order.Number, new PurgeReport(PurgeOutcome.Failed, e.Message));
        }
    }

    private static ExchangeReport Failed(string detail) => new() { Outcome = ExchangeOutcome.Failed, Detail = detail };
}
