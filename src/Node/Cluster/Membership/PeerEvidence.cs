using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// This node's own evidence about one member: its heartbeats, its acknowledgments, and the state of its lane. The member is suspected when
/// any of them is overdue, and trusted again after a probation period. A pure state machine: callers pass the time in monotonic
/// milliseconds.
/// </summary>
/// <remarks>
/// <para>Receiving messages from a member is not enough. If only one direction of a link is cut, the member's messages still arrive, but it
/// receives nothing. So every heartbeat echoes the latest one that its sender received, and a stale echo counts as silence.</para>
/// <para>Silence counts only while this node expects a response (<see cref="PeerMonitor"/>). A member in another data center
/// gets more time (<see cref="LinkDelay"/>).</para>
/// <para>Probation keeps request routing from flapping while a link is unstable. A restarted member is trusted immediately.</para>
/// </remarks>
internal sealed class PeerEvidence
{
    private const long LossWindow = 60_000;
    private const int LossLimit = 4;

    /// <summary>How many of the member's actor systems are remembered.</summary>
    private const int SystemLimit = 8;

    private readonly LivenessSettings _settings;

    // The times of the member's last LossLimit failures.
    private readonly Queue<long> _losses = new();

    // The UIDs of the member's actor systems, with the current one last.
    private readonly List<int> _systems = [];

    private Incarnation _suspectedAs;
    private long _suspectedAt;
    private bool _isLaneOpen;
    private bool _wasLaneOpen;
    private long _closedAt;
    private long? _healthySince;
    private long? _echoChangedAt;

    /// <summary>Starts without evidence. The member counts as up until something is overdue.</summary>
    public PeerEvidence(LivenessSettings settings, long now)
    {
        _settings = settings;
        HeardAt = RespondedAt = _closedAt = now;
        Monitor = new PeerMonitor(settings, now);
        Delay = new LinkDelay(settings);
    }

    public PeerMonitor Monitor { get; }

    public LinkDelay Delay { get; }

    public string? DataCenter { get; set; }

    /// <summary>When the member's latest message arrived.</summary>
    public long HeardAt { get; private set; }

    /// <summary>The send time of the latest message that the member is known to have received.</summary>
    public long RespondedAt { get; private set; }

    /// <summary>When the latest heartbeat arrived; null before the first.</summary>
    public long? HeartbeatAt { get; private set; }

    /// <summary>The sender's clock reading in the latest heartbeat. This node echoes it.</summary>
    public long Echo { get; private set; }

    /// <summary>The member's latest incarnation; the default before the first heartbeat.</summary>
    public Incarnation Known { get; private set; }

    /// <summary>The latest heartbeat; null before the first.</summary>
    public SignOfLife? LatestHeartbeat { get; private set; }

    /// <summary>True while this node suspects the member.</summary>
    public bool IsSuspected { get; private set; }

    /// <summary>See <see cref="HeartbeatSchedule"/>.</summary>
    public bool IsDormant { get; set; }

    /// <summary>True if the member's latest heartbeat reports that it cannot reach this node.</summary>
    public bool SuspectsThisNode { get; set; }

    /// <summary>
    /// True if the member needs a heartbeat every interval even if it is not a neighbor, because something is wrong between
    /// the two nodes.
    /// </summary>
    public bool NeedsWatching => !_isLaneOpen || IsSuspected || SuspectsThisNode;

    /// <summary>The suspicion that this node reports to other members.</summary>
    public Suspicion SuspicionOf(ReplicaId subject) => new(subject, Known);

    /// <summary>True if the member's latest message is recent enough for its reports to count.</summary>
    public bool IsHeard(long now) => now - HeardAt <= _settings.SuspectAfter + Delay.AllowanceAt(now).Silence;

    /// <summary>True if this node has expected a message from the member for too long.</summary>
    public bool IsSilent(long now) => WaitedSince(HeardAt, now) > _settings.SuspectAfter + SilenceAllowance(now);

    /// <summary>True if messages pass in both directions. The member may still be suspected, or its lane may be closed.</summary>
    public bool IsResponding(long now) => IsHeard(now) && WhyUnresponsive(now, _settings.SuspectAfter) is null;

    /// <summary>True if a recent heartbeat echoed a new heartbeat of this node. Lane traffic does not count.</summary>
    public bool ExchangesHeartbeats(long now) => now - _echoChangedAt <= _settings.SuspectAfter + Delay.AllowanceAt(now).Response;

    /// <summary>True if the member's next message or echo is late. The member may not be suspected yet.</summary>
    public bool IsLate(long now) => WhyUnresponsive(now, _settings.LateAfter) is not null;

    /// <summary>True if the member has raised its incarnation since a suspicion, and is still alive.</summary>
    public bool HasRefuted(Incarnation suspected, long now) => suspected < Known && IsHeard(now);

    /// <summary>True if a newer actor system of the same replica has connected after this one.</summary>
    public bool IsSuperseded(int akkaUid) => _systems.Count > 1 && _systems[^1] != akkaUid && _systems.Contains(akkaUid);

    /// <summary>Records that a message arrived from the member.</summary>
    public void Heard(long now) => HeardAt = Math.Max(HeardAt, now);

    /// <summary>Records that the member received a message that was sent at the given time.</summary>
    public void Responded(long sentAt) => RespondedAt = Math.Max(RespondedAt, sentAt);

    /// <summary>Handles a heartbeat.</summary>
    /// <returns>False if the heartbeat is ignored because it is from an earlier process or actor system.</returns>
    public bool OnHeartbeat(SignOfLife heartbeat, long now)
    {
        if (heartbeat.Incarnation < Known) return false;
        if (_systems.Count == 0 || _systems[^1] != heartbeat.AkkaUid)
        {
            // If two actor systems report the same incarnation, their order is unknown.
            if (_systems.Count > 0 && heartbeat.Incarnation == Known) _systems.Clear();
            _systems.Remove(heartbeat.AkkaUid);
            _systems.Add(heartbeat.AkkaUid);
            if (_systems.Count > SystemLimit) _systems.RemoveAt(0);
        }

        var isNewEcho = heartbeat.Echo != LatestHeartbeat?.Echo;
        if (isNewEcho) _echoChangedAt = now;
        (Known, Echo, LatestHeartbeat, HeartbeatAt) = (heartbeat.Incarnation, heartbeat.SentAt, heartbeat, now);
        Heard(now);
        // The echo may be a clock reading from before this machine rebooted, and can then be in the future.
        if (heartbeat.Echo > now) return true;
        // Any other heartbeat may echo one that the member received long ago.
        var isPrompt = heartbeat.IsReply || heartbeat.Echo > Monitor.RegularSince;
        if (isNewEcho && isPrompt) Delay.Observe(now - heartbeat.Echo, now);
        Responded(heartbeat.Echo);
        Monitor.Echoed(heartbeat.Echo);
        return true;
    }

    /// <summary>Records whether the member's lane is open.</summary>
    public void Lane(bool isOpen, long now)
    {
        if (_isLaneOpen && !isOpen) _closedAt = now;
        _isLaneOpen = isOpen;
        _wasLaneOpen |= isOpen;
    }

    /// <summary>Extends the member's deadlines by the time for which this process was paused.</summary>
    public void ExtendDeadlines(long milliseconds, long now)
    {
        HeardAt = Math.Min(now, HeardAt + milliseconds);
        RespondedAt = Math.Min(now, RespondedAt + milliseconds);
        _closedAt = Math.Min(now, _closedAt + milliseconds);
        _suspectedAt = Math.Min(now, _suspectedAt + milliseconds);
        Monitor.ExtendDeadlines(milliseconds, now);
    }

    /// <summary>Updates the suspicion. Call it once per interval.</summary>
    public void UpdateSuspicion(long now)
    {
        var overdue = WhyOverdue(now, IsSuspected ? _settings.LateAfter : _settings.SuspectAfter) is not null;
        if (!IsSuspected)
        {
            if (overdue) Suspect(now);
            return;
        }

        if (!overdue)
        {
            _healthySince ??= now;
        }
        else if (_healthySince is not null)
        {
            // The member failed again during its probation.
            _healthySince = null;
            RecordLoss(now);
        }

        if (_healthySince is { } since && (Known.Starts > _suspectedAs.Starts || now - since >= Probation(now)))
            IsSuspected = false;
    }

    /// <summary>Suspects the member from now on.</summary>
    public void Suspect(long now)
    {
        if (IsSuspected) return;
        (IsSuspected, _suspectedAs, _healthySince) = (true, Known, null);
        _suspectedAt = now;
        RecordLoss(now);
    }

    /// <summary>A human-readable description of what is wrong with the member; empty if nothing is.</summary>
    public string Describe(long now) =>
        WhyOverdue(now, _settings.LateAfter) ?? (IsSuspected ? "it is responding again, but has not been stable for long enough" : "");

    /// <summary>For how many milliseconds the member has been both suspected and silent. Any message starts it over.</summary>
    public long DowntimeAt(long now) => IsSuspected ? now - Math.Max(HeardAt, _suspectedAt) : 0;

    private void RecordLoss(long now)
    {
        _losses.Enqueue(now);
        if (_losses.Count > LossLimit) _losses.Dequeue();
    }

    private long Probation(long now)
    {
        var recent = _losses.Count(loss => now - loss <= LossWindow);
        return _settings.TrustAfter << Math.Clamp(recent - 1, 0, LossLimit - 1);
    }

    /// <summary>The time since an event, counting only the time for which a response has been expected.</summary>
    private long WaitedSince(long at, long now) => Monitor.ExpectedSince is { } since ? now - Math.Max(at, since) : 0;

    /// <summary>Only a watched member keeps sending. Any other just responds, which takes a round trip.</summary>
    private long SilenceAllowance(long now)
    {
        var allowance = Delay.AllowanceAt(now);
        return Monitor.IsWatched && HeardAt > Monitor.ExpectedSince ? allowance.Silence : allowance.Response;
    }

    private string? WhyUnresponsive(long now, long limit)
    {
        var (silent, unanswered) = (WaitedSince(HeardAt, now), WaitedSince(RespondedAt, now));
        if (silent > limit + SilenceAllowance(now)) return Text($"it has been silent for {silent} ms");
        var isUnanswered = unanswered > limit + Delay.AllowanceAt(now).Response;
        return isUnanswered ? Text($"its messages arrive, but it has received nothing for {unanswered} ms") : null;
    }

    private string? WhyOverdue(long now, long limit)
    {
        if (WhyUnresponsive(now, limit) is { } reason) return reason;
        if (_isLaneOpen) return null;
        // Suspect the member sooner if an open connection broke and nothing has arrived since. If the connection merely cannot be opened,
        // the full timeout applies, plus the several round trips of a handshake.
        var (closed, delay) = (now - _closedAt, Delay.AllowanceAt(now).Measured);
        var isBroken = _wasLaneOpen && HeardAt <= _closedAt && closed > (_settings.SuspectAfter / 4) + delay;
        return isBroken || closed > _settings.SuspectAfter + (2 * delay) ? Text($"its lane has been closed for {closed} ms") : null;
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
