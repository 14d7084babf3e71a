using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Requests the next changes of a replay from the members' logs.</summary>
/// <remarks>A member that does not respond is skipped. Its position stays in the token, and is replayed when it subscribes again.</remarks>
/// <param name="context">The hub.</param>
/// <param name="topic">The prefix.</param>
/// <param name="replay">The changes to request.</param>
/// <param name="then">Receives the responses; null if a member is too busy, so that the page must be requested again.</param>
internal sealed class ReplayFetch(WatchContext context, WatchTopic topic, Replay replay, Action<ReplayPage?> then)
{
    private const int MinimumChanges = 16;

    /// <summary>Allows for the difference between the clocks of two members.</summary>
    private const long ClockMarginMilliseconds = 5 * ClockMonitor.ToleranceMilliseconds;

    private readonly Ring _ring = context.Ring;
    private readonly List<int> _formerMembers = [];

    /// <summary>The members that have not said whether they have inherited a log.</summary>
    private readonly HashSet<ReplicaId> _silent = [];
    private ReplayPage _page = null!;
    private int _pending;
    private bool _isOverloaded;

    private WatchEnvironment Environment => context.Environment;

    /// <summary>The number of changes to request from each member: twice its share of a page, but little more than a page.</summary>
    public static int LimitOf(Ring ring, int pageKeys)
    {
        var share = 2.0 * ring.OwnerLists.Max(list => list.Owners.Length) / ring.Members.Count();
        return Math.Max(Math.Min(MinimumChanges, pageKeys), (int)(Math.Min(share, 1.25) * pageKeys));
    }

    public void Begin()
    {
        var since = replay.Since.WithMembersOf(_ring);
        _page = new ReplayPage(since, _ring);
        foreach (var (index, position) in since.Positions.Where(entry => entry.Member < _ring.Document.Members.Length))
        {
            var member = _ring.Document.Members[index];
            if (member.IsJoinCanceled) _page.Add(index, new ChangePage([], position));
            else if (!member.IsPresent) FetchFormer(index, member.ReplicaId, position);
            else if (replay.Until.TryGetValue(member.ReplicaId, out var until)) Fetch(index, member.ReplicaId, position, until);
        }

        if (_pending == 0) End();
    }

    private static ChangePage Gap(long until) => new([], until) { HasGap = true };

    private void Fetch(int index, ReplicaId member, long position, long until)
    {
        if (position >= until || !topic.IsConfirmedBy(member)) return;
        if (!Environment.CanReach(member)) context.Feeds.Resubscribe(topic, member);
        else if (!CanLocate(position)) _page.Add(index, Gap(until));
        else Send(member, RequestOf(member, position, until), OnResponse);

        void OnResponse(IProtocolMessage response)
        {
            if (response is ChangePage page) _page.Add(index, page);
            else if (response is ReplicaRefusal { Reason: RefusalReason.Changed }) _page.Add(index, Gap(until));
            else if (!_isOverloaded && !topic.IsClosed) context.Feeds.Resubscribe(topic, member);
        }
    }

    /// <summary>Any member may have inherited the log (<see cref="LogHandover"/>).</summary>
    private void FetchFormer(int index, ReplicaId origin, long position)
    {
        _page.Add(index, Gap(position));
        if (!CanLocate(position)) return;
        _formerMembers.Add(index);
        var request = RequestOf(origin, position, long.MaxValue);
        foreach (var member in topic.Members)
        {
            if (!Environment.CanReach(member)) _silent.Add(member);
            else Send(member, request, reply => OnResponse(member, reply));
        }

        void OnResponse(ReplicaId member, IProtocolMessage response)
        {
            if (response is ChangePage page) _page.Add(index, page);
            else if (response is not ReplicaRefusal { Reason: RefusalReason.Changed }) _silent.Add(member);
        }
    }

    /// <summary>A member that was down when the watch began can find the position in a feed by its time.</summary>
    private bool CanLocate(long position) => position != MemberPosition.Unknown || replay.Since.StartTime > ClockMarginMilliseconds;

    private ChangeRead RequestOf(ReplicaId origin, long after, long until) =>
        new(topic.Filter.Key, origin, after, until, context.ReplayLimit)
        {
            Part = replay.Since.Part,
            AfterTime = after == MemberPosition.Unknown ? replay.Since.StartTime - ClockMarginMilliseconds : null,
        };

    private void Send(ReplicaId member, ChangeRead request, Action<IProtocolMessage> onResponse)
    {
        _pending++;
        context.Scheduler.Send(member, request, response =>
        {
            _isOverloaded |= response is ReplicaRefusal { Reason: RefusalReason.Overloaded };
            onResponse(response);
            if (--_pending == 0) End();
        });
    }

    private void End()
    {
        // The missing logs may be on a member that is down. A gap would stay in the token, and could cause a reset later.
        if (_silent.Count > 0 && !_isOverloaded && _formerMembers.Exists(_page.IsMissing))
        {
            _formerMembers.FindAll(_page.IsMissing).ForEach(_page.Postpone);
            foreach (var member in _silent) context.Feeds.Resubscribe(topic, member);
        }

        then(_isOverloaded ? null : _page);
    }
}
