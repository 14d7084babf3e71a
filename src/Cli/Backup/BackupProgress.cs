namespace AkkaKv.Cli;

/// <summary>The progress of a backup, for display. Thread-safe.</summary>
internal sealed class BackupProgress
{
    private readonly Lock _gate = new();
    private (double Fraction, long Keys, long Bytes) _done;

    public TokenSpan Span { get; init; } = TokenSpan.All;

    /// <summary>The fraction of the span that is done. Keys are hashed, so this is also the fraction of the data.</summary>
    public double Fraction
    {
        get
        {
            lock (_gate) return _done.Fraction;
        }
    }

    public void Add(ulong first, ulong last, long keys, long bytes)
    {
        var fraction = (last - first + 1.0) / (Span.Last - Span.First + 1.0);
        lock (_gate) _done = (_done.Fraction + fraction, _done.Keys + keys, _done.Bytes + bytes);
    }

    public override string ToString()
    {
        lock (_gate) return $"{_done.Keys:N0} keys, {Units.Bytes(_done.Bytes)}";
    }
}
