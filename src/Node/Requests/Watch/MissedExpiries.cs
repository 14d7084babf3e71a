using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A watcher's progress through the expiries that it has missed, which it reads from a feed's index at its own pace.</summary>
internal sealed class MissedExpiries(Expirations first)
{
    /// <summary>A strong key can still have its value after the period, if the clock of the node that decides is behind.</summary>
    private long _limit = first.Until;

    public Expirations NextPage { get; private set; } = first;

    /// <summary>Moves past a page. Returns the time before which no value that the watcher then holds expires.</summary>
    public long Pass(WatchPage page)
    {
        _limit = page.Keys.Select(key => key.NextExpiry).Append(_limit).Min();
        if (page.IsLast) return _limit;
        NextPage = NextPage with { From = page.Next };
        return Math.Min(_limit, Math.Max(NextPage.Since, ExpiryIndex.TimeOf(page.Next.Span)));
    }
}
