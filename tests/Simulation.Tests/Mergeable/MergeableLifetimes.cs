using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Tells from requests and responses alone whether an addition has expired, if each update sets the same TTL.</summary>
/// <remarks>The key expires once no update has run for a whole TTL on any node. Times are virtual microseconds.</remarks>
internal sealed class MergeableLifetimes(MergeableKey key)
{
    /// <summary>Exceeds the lag of any clock, and the time for which an attempt can run after its response.</summary>
    private const long Margin = 3_000_000;

    private readonly long? _timeToLive = (long?)key.TimeToLive?.TotalMicroseconds;

    /// <summary>True if the addition has expired by this time on a replica that has seen no later update.</summary>
    public bool MayHaveExpired(MergeableChange addition, long time) => addition.BeganAt + _timeToLive - Margin <= time;

    /// <summary>True if additions that the view must reflect have certainly kept the key alive since this one.</summary>
    public bool IsAlive(MergeableChange addition, MergeableView view)
    {
        if (_timeToLive is not { } timeToLive) return true;
        var until = addition.BeganAt + timeToLive - Margin;
        var extensions = key.Changes.Where(change => change.IsAddition && view.MustReflect(change) && !MayBeDeleted(change, view));
        foreach (var extension in extensions.OrderBy(change => change.EndedAt))
        {
            if (extension.EndedAt < until) until = Math.Max(until, extension.BeganAt + timeToLive - Margin);
        }

        return view.ReceivedAt < until;
    }

    /// <summary>True if no updates can have kept the key alive from the addition until the view.</summary>
    public bool HasExpired(MergeableChange addition, MergeableView view)
    {
        if (_timeToLive is not { } timeToLive) return false;
        var until = LastAttemptOf(addition) + timeToLive + Margin;
        foreach (var update in key.Changes.Where(change => change is { Request: MergeableUpdate, IsRejected: false }))
        {
            if (update.BeganAt < until) until = Math.Max(until, LastAttemptOf(update) + timeToLive + Margin);
        }

        return until < view.BeganAt;
    }

    private static long LastAttemptOf(MergeableChange change) => change.MayBeRepeated ? change.SettledAt : change.EndedAt;

    /// <summary>A deleted update extends nothing.</summary>
    private bool MayBeDeleted(MergeableChange update, MergeableView view) => key.Changes.Exists(change =>
        change is { Request: Delete, IsRejected: false } && change.BeganAt < view.ReceivedAt && update.BeganAt < LastAttemptOf(change));
}
