namespace AkkaKv.Node;

/// <summary>Advances the token of a prefix's watcher past the topic's events that the watcher has passed.</summary>
/// <remarks>
/// The topic knows only the positions at the end of its events, which the watcher of a busy prefix may never reach. Those positions are
/// therefore kept as a checkpoint, which becomes valid once the watcher has passed that event. If a later event has replaced one before
/// it, a later change has caused that event, so a replay from the checkpoint delivers the key too.
/// </remarks>
internal sealed class TokenCheckpoints(WatchTopic topic)
{
    private (PrefixToken Position, long Event)? _pending;

    /// <summary>Returns the latest token that is valid for a watcher.</summary>
    /// <param name="position">The watcher's token.</param>
    /// <param name="cursor">The last event that it has passed.</param>
    /// <param name="version">The <see cref="TopicPositions.Version"/> that it is in sync with.</param>
    public PrefixToken Advance(PrefixToken position, long cursor, long version)
    {
        if (cursor == topic.Events.End)
        {
            _pending = null;
            return topic.Advance(position, version);
        }

        var checkpoint = _pending ??= (topic.Advance(position, version), topic.Events.End);
        if (cursor < checkpoint.Event) return position;
        _pending = null;
        // A listing may have delivered further values since the checkpoint, whose expiries only the current position includes.
        var expiry = checkpoint.Position.ListFrom is null ? ResolvedKey.Never : position.NextExpiry;
        return checkpoint.Position with { ListFrom = position.ListFrom, NextExpiry = Math.Min(checkpoint.Position.NextExpiry, expiry) };
    }

    /// <summary>Drops the checkpoint, because the watcher's position is about to change in another way.</summary>
    public void Clear() => _pending = null;
}
