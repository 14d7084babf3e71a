using Akka;
using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>Installs <see cref="TlsFailureGuard"/> as an Akka extension, so that it is in place before the first connection.</summary>
internal sealed class TlsFailureGuardProvider : ExtensionIdProvider<TlsFailureGuardProvider.Guard>
{
    /// <inheritdoc/>
    public override Guard CreateExtension(ExtendedActorSystem system)
    {
        TlsFailureGuard.Install(system);
        return new Guard();
    }

    /// <summary>Akka requires an instance of each extension. This one has no state.</summary>
    internal sealed class Guard : IExtension;
}

/// <summary>
/// Keeps an actor system running after a failed TLS handshake with a peer.
/// </summary>
/// <remarks>
/// <para>Akka shuts down the actor system when an outgoing TLS handshake fails (akka.net#7839), so that a bad local certificate is noticed
/// immediately. But the cause can also be the peer: its certificate may have expired, or another program may be listening at its address.
/// One such peer would stop every node that connects to it.</para>
/// <para>The guard therefore aborts the shutdown in its first phase. Akka cannot run a system's coordinated shutdown twice, so a later stop
/// uses <see cref="StopManuallyAsync"/> to leave the cluster and terminate the system.</para>
/// </remarks>
internal static class TlsFailureGuard
{
    /// <summary>Makes a failure in the first phase abort the shutdown, which the guard relies on.</summary>
    public const string Hocon = "akka.coordinated-shutdown.phases.before-service-unbind.recover = off";

    private const string FailureReason = "TlsHandshakeFailureReason";

    private static readonly TimeSpan LeaveLimit = TimeSpan.FromSeconds(3);

    /// <summary>Adds the guard to the first phase of a system's shutdown.</summary>
    public static void Install(ActorSystem system)
    {
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "akkakv-tls-failure", () => HasAborted(shutdown)
            ? Task.FromException<Done>(new OperationCanceledException("Ignoring the shutdown triggered by a failed TLS handshake."))
            : Task.FromResult(Done.Instance));
    }

    /// <summary>True if the guard has aborted the system's coordinated shutdown, which then cannot run again.</summary>
    public static bool HasAborted(ActorSystem system) => HasAborted(CoordinatedShutdown.Get(system));

    /// <summary>True for Akka's announcement of the shutdown that the guard aborts.</summary>
    public static bool IsFalseExit(LogEvent log, ActorSystem system) =>
        log is Info && system.HasExtension<TlsFailureGuardProvider.Guard>()
        && log.Message.ToString() is { } text && text.StartsWith("CoordinatedShutdown invoked", StringComparison.Ordinal)
        && text.Contains(FailureReason, StringComparison.Ordinal);

    /// <summary>Leaves the Akka cluster and terminates the system, in place of the coordinated shutdown.</summary>
    public static async Task StopManuallyAsync(ActorSystem system)
    {
        try
        {
            await Akka.Cluster.Cluster.Get(system).LeaveAsync().WaitAsync(LeaveLimit).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            // The leave cannot complete while other nodes are unreachable. Terminate anyway.
        }

        await system.Terminate().ConfigureAwait(false);
    }

    private static bool HasAborted(CoordinatedShutdown shutdown) => shutdown.ShutdownReason?.GetType().Name == FailureReason;
}
