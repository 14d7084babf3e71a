namespace AkkaKv.Cli;

/// <summary>The progress of a backup, for display. Thread-safe.</summary>
internal sealed class BackupProgress
{
    private readonly Lock _gate = new();
    private (double Fraction, long Keys, long Bytes) _done;

    /// <summary>The fraction of the token space that is done. Keys are hashed, so this is also the fraction of the data.</summary>
    public double Fraction
    {
        get
        {
            lock (_gate) return _done.Fraction;
        }
    }

    public void Add(ulong first, ulong last, long keys, long bytes)
    {
        lock (_gate) _done = (_done.Fraction + ((last - first + 1.0) / Math.Pow(2, 64)), _done.Keys + keys, _done.Bytes + bytes);
    }

    public override string ToString()
    {
        lock (_gate) return $"{_done.Keys:N0} keys, {Units.Bytes(_done.Bytes)}";
    }
}
