using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary><c>/user/akkakv/replacement</c>: runs the <see cref="MemberReplacement"/> periodically, on the thread pool.</summary>
internal sealed class ReplacementActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    public ReplacementActor(NodeContext node, MemberReplacement replacement, TimeSpan replaceAfter)
    {
        var log = Context.GetLogger();
        Receive<Tick>(_ => Task.Run(() => replacement.CheckAsync(replaceAfter))
            .PipeTo(Self, success: name => new Checked(name, null), failure: error => new Checked(null, error.Message)));
        Receive<Checked>(done =>
        {
            ScheduleCheck();
            if (done.Error is { } error) log.Warning("Cannot replace a member that is down; will retry: {0}", error);
            if (done.Replaced is not { } name) return;
            log.Warning("{0} was down for more than {1} (akkakv.cluster.replace-after) and has been declared lost", name, replaceAfter);
            node.Events.Add("member-replaced", $"{name} stayed down and was declared lost automatically");
        });
    }

    private sealed record Checked(string? Replaced, string? Error) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, MemberReplacement replacement, TimeSpan replaceAfter) =>
        Akka.Actor.Props.Create(() => new ReplacementActor(node, replacement, replaceAfter));

    /// <inheritdoc/>
    protected override void PreStart() => ScheduleCheck();

    private void ScheduleCheck() => Timers.StartSingleTimer(nameof(Tick), Tick.Instance, Interval);
}
