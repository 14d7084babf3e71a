namespace AkkaKv.Node;

/// <summary>Admits the transactions that a loop can finish in about a second, so that overload does not time out all of them.</summary>
internal sealed class TransactionAdmission
{
    public const int Minimum = 1_024;

    private const int Maximum = 16_384;

    /// <summary>With ten ticks in a second, the sum settles at the number of completions per second.</summary>
    private const double Decay = 0.9;

    private double _recentCompletions;

    public bool Allows(int count) => count < Math.Clamp(_recentCompletions, Minimum, Maximum);

    public void RecordCompletion() => _recentCompletions++;

    public void Tick() => _recentCompletions *= Decay;
}
