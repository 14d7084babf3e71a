using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The evidence that one node itself has about one member: its signs of life, its acknowledgements, and the state of its lane. The member
/// is suspected when any of them is overdue, and trusted again after a probation. A pure state machine: monotonic milliseconds come as
/// arguments.
/// </summary>
/// <remarks>
/// <para>It is not enough to hear a member. If only one direction of a link is cut, this node still hears the member, but the member hears
/// nothing. So every sign of life echoes the latest one that its sender has received, and an old echo counts like silence.</para>
/// <para>The probation keeps requests from switching back and forth while a link is unstable. A restarted member is trusted at once.</para>
/// </remarks>
internal sealed class PeerEvidence
{
    private const long LossWindow = 60_000;
    private const int LossLimit = 4;

    /// <summary>The limit for remembered actor systems of the member.</summary>
    private const int SystemLimit = 8;

    private readonly LivenessSettings _settings;

    // When the member was lost, for the latest <see cref="LossLimit"/> times.
    private readonly Queue<long> _losses = new();

    // Akka's numbers of the member's actor systems, the present one last.
    private readonly List<int> _systems = [];

    private Incarnation _suspectedAs;
    private bool _isLaneOpen;
    private bool _wasLaneOpen;
    private long _closedAt;
    private long? _healthySince;
    private long? _echoChangedAt;

    /// <summary>Starts without evidence. The member counts as up until something is overdue.</summary>
    public PeerEvidence(LivenessSettings settings, long now)
    {
        _settings = settings;
        HeardAt = AnsweredAt = _closedAt = now;
    }

    /// <summary>When the latest message of the member came.</summary>
    public long HeardAt { get; private set; }

    /// <summary>When the latest message was sent that the member is known to have received.</summary>
    public long AnsweredAt { get; private set; }

    /// <summary>When the latest sign of life came; null before the first.</summary>
    public long? HeartbeatAt { get; private set; }

    /// <summary>The sender's clock in the latest sign of life. This node echoes it.</summary>
    public long Echo { get; private set; }

    /// <summary>The latest incarnation of the member; the default before the first sign.</summary>
    public Incarnation Known { get; private set; }

    /// <summary>The latest sign of life; null before the first.</summary>
    public SignOfLife? Sign { get; private set; }

    /// <summary>True while this node suspects the member.</summary>
    public bool IsSuspected { get; private set; }

    /// <summary>The suspicion that this node reports to other members.</summary>
    public Suspicion SuspicionOf(ReplicaId subject) => new(subject, Known);

    /// <summary>True if the member was heard recently enough for its reports to count.</summary>
    public bool IsHeard(long now) => now - HeardAt <= _settings.SuspectAfter;

    /// <summary>True if a recent heartbeat echoed a new heartbeat of this node. Lane traffic does not count.</summary>
    public bool ExchangesHeartbeats(long now) => now - _echoChangedAt <= _settings.SuspectAfter;

    /// <summary>True if a message of the member, or its echo, is late. The member may not be suspected yet.</summary>
    public bool IsLate(long now) => now - Math.Min(HeardAt, AnsweredAt) > _settings.LateAfter;

    /// <summary>True if a newer actor system of the same replica has connected after this one.</summary>
    public bool IsSucceeded(int akkaUid) => _systems.Count > 1 && _systems[^1] != akkaUid && _systems.Contains(akkaUid);

    /// <summary>Notes that a message of the member came.</summary>
    public void Heard(long now) => HeardAt = Math.Max(HeardAt, now);

    /// <summary>Notes that the member has received a message that was sent at a given time.</summary>
    public void Answered(long sentAt) => AnsweredAt = Math.Max(AnsweredAt, sentAt);

    /// <summary>Handles a sign of life.</summary>
    /// <returns>False if the sign is ignored, because it is from an earlier process or actor system.</returns>
    public bool Take(SignOfLife sign, long now)
    {
        if (sign.Incarnation < Known) return false;
        if (_systems.Count == 0 || _systems[^1] != sign.AkkaUid)
        {
            // If two actor systems report the same incarnation, their order is unknown.
            if (_systems.Count > 0 && sign.Incarnation == Known) _systems.Clear();
            _systems.Remove(sign.AkkaUid);
            _systems.Add(sign.AkkaUid);
            if (_systems.Count > SystemLimit) _systems.RemoveAt(0);
        }

        if (sign.Echo != Sign?.Echo) _echoChangedAt = now;
        (Known, Echo, Sign, HeartbeatAt) = (sign.Incarnation, sign.SentAt, sign, now);
        Heard(now);
        // The echo may be of a clock reading from before this machine was restarted, and then lie in the future.
        if (sign.Echo <= now) Answered(sign.Echo);
        return true;
    }

    /// <summary>Notes whether the member's lane is open.</summary>
    public void Lane(bool isOpen, long now)
    {
        if (_isLaneOpen && !isOpen) _closedAt = now;
        _isLaneOpen = isOpen;
        _wasLaneOpen |= isOpen;
    }

    /// <summary>Excuses the member for a time in which this process was paused.</summary>
    public void Forgive(long milliseconds, long now)
    {
        HeardAt = Math.Min(now, HeardAt + milliseconds);
        AnsweredAt = Math.Min(now, AnsweredAt + milliseconds);
        _closedAt = Math.Min(now, _closedAt + milliseconds);
    }

    /// <summary>Updates the suspicion. The caller must do this once in each interval.</summary>
    public void Conclude(long now)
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
            // The member was lost again during its probation.
            _healthySince = null;
            NoteLoss(now);
        }

        if (_healthySince is { } since && (Known.Starts > _suspectedAs.Starts || now - since >= Probation(now)))
            IsSuspected = false;
    }

    /// <summary>Suspects the member from now on.</summary>
    public void Suspect(long now)
    {
        if (IsSuspected) return;
        (IsSuspected, _suspectedAs, _healthySince) = (true, Known, null);
        NoteLoss(now);
    }

    /// <summary>What is wrong with the member by this evidence, for people; empty if nothing is.</summary>
    public string Describe(long now) =>
        WhyOverdue(now, _settings.LateAfter) ?? (IsSuspected ? "it is heard again, but not yet for long enough" : "");

    private void NoteLoss(long now)
    {
        _losses.Enqueue(now);
        if (_losses.Count > LossLimit) _losses.Dequeue();
    }

    private long Probation(long now)
    {
        var recent = _losses.Count(loss => now - loss <= LossWindow);
        return _settings.TrustAfter << Math.Clamp(recent - 1, 0, LossLimit - 1);
    }

    private string? WhyOverdue(long now, long limit)
    {
        if (now - HeardAt > limit) return Text($"it is silent for {now - HeardAt} ms");
        if (now - AnsweredAt > limit) return Text($"it is heard, but has received nothing for {now - AnsweredAt} ms");
        if (_isLaneOpen) return null;
        // If a connection was open, broke, and nothing has come since, the member is suspected sooner. If a connection only cannot be
        // opened, the full time applies.
        var isBroken = _wasLaneOpen && HeardAt <= _closedAt && now - _closedAt > _settings.SuspectAfter / 4;
        return isBroken || now - _closedAt > _settings.SuspectAfter ? Text($"its lane has been closed for {now - _closedAt} ms") : null;
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
