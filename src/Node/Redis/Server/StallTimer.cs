namespace AkkaKv.Node;

/// <summary>Measures how long a counter has stood still. It is sampled periodically, so the counted work need not read a clock.</summary>
internal struct StallTimer
{
    private long _progress;
    private long? _since;

    /// <summary>Returns the milliseconds for which progress has been expected but has not been made.</summary>
    public long Sample(bool expectsProgress, long progress, long now)
    {
        if (!expectsProgress) _since = null;
        else if (_since is null || progress != _progress) _since = now;
        _progress = progress;
        return now - _since ?? 0;
    }
}
