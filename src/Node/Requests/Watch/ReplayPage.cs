using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Merges the pages of several members' logs into the next keys of a replay, and advances the token past them. Pure.</summary>
/// <remarks>The logs are merged by time, so that the owners' entries for one change normally share a page, and one read.</remarks>
/// <param name="since">The token before the page.</param>
/// <param name="ring">The ring.</param>
internal sealed class ReplayPage(PrefixToken since, Ring ring)
{
    private readonly SortedDictionary<int, ChangePage> _pages = [];

    /// <summary>Adds the page of a member. A former member's log can be at several nodes, of which the most useful one counts.</summary>
    public void Add(int member, ChangePage page)
    {
        var isBetter = !_pages.TryGetValue(member, out var other)
            || (other.HasGap == page.HasGap ? page.Changes.Length > other.Changes.Length : other.HasGap);
        if (isBetter) _pages[member] = page;
    }

    /// <summary>True if no node has sent the log of a former member.</summary>
    public bool IsMissing(int member) => _pages[member] is { HasGap: true, Changes.IsEmpty: true, IsEnd: true };

    /// <summary>Leaves a member's position unchanged.</summary>
    public void Postpone(int member) => _pages.Remove(member);

    /// <summary>The changed keys, oldest first, each with the members' entries for it.</summary>
    public OrderedDictionary<ReadOnlyMemory<byte>, List<ChangeReport>> Candidates(int limit)
    {
        var candidates = new OrderedDictionary<ReadOnlyMemory<byte>, List<ChangeReport>>(limit, KeyComparer.Instance);
        var heads = new PriorityQueue<(int Member, int Index), (long Time, int Member)>();
        foreach (var member in _pages.Keys) Enqueue(member, 0);
        // The merge ends where a page does, unless that page has no further changes.
        while (candidates.Count < limit && heads.TryDequeue(out var head, out _) && head.Index < _pages[head.Member].Changes.Length)
        {
            var key = _pages[head.Member].Changes[head.Index].Key;
            if (!candidates.ContainsKey(key)) candidates.Add(key, []);
            Enqueue(head.Member, head.Index + 1);
        }

        foreach (var (member, page) in _pages)
        {
            var source = ring.Document.Members[member].ReplicaId;
            foreach (var change in page.Changes)
            {
                if (!candidates.TryGetValue(change.Key, out var entries)) continue;
                // A member's later record includes its earlier ones.
                if (entries is [.., var last] && last.Source == source) last.Hash = change.Hash;
                else entries.Add(new ChangeReport(source, change.Key, change.Hash));
            }
        }

        return candidates;

        void Enqueue(int member, int index)
        {
            var page = _pages[member];
            if (index < page.Changes.Length) heads.Enqueue((member, index), (page.Changes[index].Time, member));
            else if (!page.IsEnd) heads.Enqueue((member, index), (page.NextTime, member));
        }
    }

    /// <summary>The token with the gaps that the pages have revealed.</summary>
    public PrefixToken WithGaps(long nowSeconds) =>
        LogGaps.Add(since, [.. _pages.Where(page => page.Value.HasGap).Select(page => page.Key)], nowSeconds);

    /// <summary>Returns the token after some keys have been delivered, and whether the replay is complete.</summary>
    public (PrefixToken Token, bool IsLast) After(IReadOnlyList<ResolvedKey> delivered, long nowSeconds)
    {
        var keys = delivered.Select(key => key.Key).ToHashSet(KeyComparer.Instance);
        var positions = since.Positions.ToDictionary(entry => entry.Member, entry => entry.Position);
        long? nextTime = null;
        foreach (var (member, page) in _pages)
        {
            var next = page.Changes.FirstOrDefault(change => !keys.Contains(change.Key));
            if (next is not null || !page.IsEnd) nextTime = Math.Min(nextTime ?? long.MaxValue, next?.Time ?? page.NextTime);
            if (next is null && page.IsEnd && !ring.Document.Members[member].IsPresent) positions.Remove(member);
            else positions[member] = next is null ? page.Through : next.Position - 1;
        }

        var token = WithGaps(nowSeconds) with
        {
            Positions = [.. positions.OrderBy(entry => entry.Key).Select(entry => new MemberPosition(entry.Key, entry.Value))],
            NextExpiry = delivered.Select(key => key.NextExpiry).Append(since.NextExpiry).Min(),
            Time = nextTime is { } time ? time / 1_000 : nowSeconds,
        };
        return (token, nextTime is null);
    }
}
