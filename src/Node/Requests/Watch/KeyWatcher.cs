using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Watches one key. It needs no log positions and is never reset: whenever a change may have been missed, the key is read again and
/// compared with the state that the consumer has.
/// </summary>
internal sealed class KeyWatcher(WatchContext context, WatchTopic topic, WatchKeys request, KeyToken? token, IWatchConsumer consumer)
    : Watcher(context, topic, request, consumer)
{
    /// <summary>The fingerprint of the consumer's state; null if it wants only the changes after the first read.</summary>
    private ulong? _shown = token?.Fingerprint ?? (request.IncludesExisting ? 0 : null);
    private string? _token;
    private long _cursor;
    private bool _isCaughtUp;

    protected override void Serve()
    {
        var events = Topic.Events;
        if (!_isCaughtUp || _cursor < events.Evicted)
        {
            RequestPage(new Listing(From: default));
        }
        else if (_cursor < events.End)
        {
            _cursor = events.End;
            var latest = events.Find(Topic.Filter.Key)!;
            if (Show(latest)) Send([latest.ToEvent(Request.OmitsValues)]);
        }
    }

    protected override void OnPage(WatchPage page)
    {
        // The page is the key's latest read, so no buffered event is newer.
        var (current, wasCaughtUp) = (page.Keys[0], _isCaughtUp);
        (_cursor, _isCaughtUp) = (Topic.Events.End, true);
        _shown ??= current.Fingerprint;
        if (Show(current)) Send(wasCaughtUp ? [current.ToEvent(Request.OmitsValues)] : [current.ToEvent(Request.OmitsValues), CaughtUp]);
        else if (!wasCaughtUp) Send([CaughtUp]);
    }

    protected override string NextToken() => _token ??= new KeyToken(_shown!.Value).Format(Context.ClusterId, Topic.Filter);

    /// <summary>Returns false if the consumer already has this state.</summary>
    private bool Show(ResolvedKey resolved)
    {
        if (resolved.Fingerprint == _shown) return false;
        (_shown, _token) = (resolved.Fingerprint, null);
        return true;
    }
}
