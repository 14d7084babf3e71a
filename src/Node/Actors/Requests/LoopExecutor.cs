using Akka.Configuration;
using Akka.Dispatch;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the actors of a dispatcher on an event loop of the node. The dispatcher's <c>executor</c> setting names this type.</summary>
/// <remarks>
/// Akka creates the executor again after the dispatcher had no actors for a while, and in every new actor system of the node. The event loop stays
/// the same.
/// </remarks>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed class LoopExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id)
    {
        var setup = Prerequisites.Settings.Setup.Get<NodeSetup>();
        return new LoopExecutor(id, setup.HasValue
            ? setup.Value.Node.Traffic.Loops[Config.GetInt("loop", 0)]
            : throw new InvalidOperationException("Only the actor system of an AkkaKv node has event loops."));
    }
}

/// <summary>Lets a dispatcher run its actors on an event loop.</summary>
/// <param name="id">The dispatcher's id.</param>
/// <param name="loop">The event loop. It belongs to the node, so <see cref="Shutdown"/> leaves it running.</param>
internal sealed class LoopExecutor(string id, EventLoop loop) : ExecutorService(id)
{
    private static readonly Action<object> _run = static item => ((IRunnable)item).Run();

    /// <inheritdoc/>
    public override void Execute(IRunnable run) => loop.Post(_run, run);

    /// <inheritdoc/>
    public override void Shutdown()
    {
    }
}
