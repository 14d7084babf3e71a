namespace AkkaKv.Node;

/// <summary>When a transaction becomes large, and how it is then divided. The simulation uses tiny values.</summary>
internal sealed record SizeRules
{
    public TransactionSize Ordinary { get; init; } = TransactionSize.Ordinary;

    public TransactionSize Largest { get; init; } = TransactionSize.Largest;

    /// <summary>The work that one call may do on an event loop (<see cref="IPageSource.TryCharge"/>).</summary>
    public long OrdinaryWork { get; init; } = 4 * 1024 * 1024;

    /// <summary>The most keys that are staged or resolved at a time.</summary>
    public int SliceKeys { get; init; } = 256;

    /// <summary>The size of the names that a decision, or one of its <see cref="KeyLists"/>, holds.</summary>
    public int KeyListBytes { get; init; } = 256 * 1024;

    /// <summary>The size beyond which loaded values, loaded pages and writes each move to a <see cref="SpillFile"/>.</summary>
    public int ResidentBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The further bytes that stay in memory if that file cannot be written.</summary>
    public int UnspilledBytes { get; init; } = 64 * 1024 * 1024;
}
