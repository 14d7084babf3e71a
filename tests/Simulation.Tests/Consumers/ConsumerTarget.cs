namespace AkkaKv.Simulation.Tests;

/// <summary>The database to which the handlers copy the changes. It checks fencing tokens, as the manual recommends.</summary>
/// <param name="sweeps">True to mark a range's rows at a reset and delete the unconfirmed ones later; false to delete all at once.</param>
internal sealed class ConsumerTarget(bool sweeps)
{
    /// <summary>A handler fails on this value until it is corrected.</summary>
    public const string InvalidValue = "invalid";

    private readonly Dictionary<int, long> _fencingTokens = [];
    private readonly HashSet<string> _stale = [];

    public Dictionary<string, string> Rows { get; } = [];

    public int Resets { get; private set; }

    public void Apply(AkkaKvFeedBatch<string> batch, AkkaKvChange<string> change)
    {
        if (batch.FencingToken < _fencingTokens.GetValueOrDefault(batch.Range))
            throw new InvalidOperationException("The range was taken over.");
        _fencingTokens[batch.Range] = batch.FencingToken;
        switch (change.Kind)
        {
            case AkkaKvChangeKind.Put:
                if (change.Entry.Siblings.Contains(InvalidValue)) throw new FormatException($"{change.Key} is invalid.");
                Rows[change.Key] = ConsumerCluster.TextOf(change.Entry.Siblings);
                _stale.Remove(change.Key);
                break;
            case AkkaKvChangeKind.Delete:
                Delete(change.Key);
                break;
            case AkkaKvChangeKind.Reset:
                Resets++;
                _stale.UnionWith(Rows.Keys.Where(batch.IsInRange));
                if (!sweeps) DeleteStale(batch);
                break;
            default:
                DeleteStale(batch);
                break;
        }
    }

    private void DeleteStale(AkkaKvFeedBatch<string> batch)
    {
        foreach (var key in _stale.Where(batch.IsInRange).ToList()) Delete(key);
    }

    private void Delete(string key)
    {
        Rows.Remove(key);
        _stale.Remove(key);
    }
}
