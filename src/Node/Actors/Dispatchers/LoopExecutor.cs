using Akka.Configuration;
using Akka.Dispatch;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Runs a dispatcher's actors on one of the node's event loops. The dispatcher's <c>executor</c> setting names this type.
/// </summary>
/// <remarks>
/// Akka recreates the executor after the dispatcher has had no actors for a while, and whenever the node restarts its actor system. The
/// event loop stays the same.
/// </remarks>
internal sealed class LoopExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id)
    {
        var setup = Prerequisites.Settings.Setup.Get<NodeSetup>();
        return new LoopExecutor(id, setup.HasValue
            ? setup.Value.Node.Traffic.Loops[Config.GetInt("loop", 0)]
            : throw new InvalidOperationException("This executor works only in the actor system of an AkkaKv node."));
    }
}

/// <summary>Lets a dispatcher run its actors on an event loop.</summary>
/// <param name="id">The dispatcher's ID.</param>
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
