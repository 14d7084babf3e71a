using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary><c>/user/akkakv/certificates</c>: checks the TLS files periodically, and reports each reload and each rejection.</summary>
internal sealed class CertificateActor : ReceiveActor, IWithTimers
{
    private readonly NodeContext _node;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public CertificateActor(NodeContext node, NodeCertificates certificates)
    {
        _node = node;
        // The files are read on the thread pool, because a slow volume must not block a dispatcher.
        ReceiveAsync<Tick>(async _ =>
        {
            foreach (var reloader in certificates.Reloaders)
            {
                if (await Task.Run(reloader.Check)) Report(reloader.State);
            }

            ScheduleCheck();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, NodeCertificates certificates) =>
        Akka.Actor.Props.Create(() => new CertificateActor(node, certificates));

    /// <inheritdoc/>
    protected override void PreStart() => ScheduleCheck();

    private void ScheduleCheck() => Timers.StartSingleTimer(nameof(Tick), Tick.Instance, _node.Settings.Security.ReloadInterval);

    private void Report(CertificateState state)
    {
        var (name, section) = (_node.Settings.Name, CertificateState.Describe(state.Listener));
        if (state.ReloadError is { } error)
        {
            _log.Warning("Cannot use the new files of {0}: {1}. The previous certificate remains in use", section, error);
            _node.Events.Add("certificate-rejected", $"{name} rejected the new files of {section}");
        }
        else
        {
            _log.Info("Reloaded the files of {0}. The certificate chain is valid until {1:u}", section, state.NotAfter);
            _node.Events.Add("certificate-reloaded", $"{name} reloaded the files of {section}");
        }
    }
}
