namespace AkkaKv.Node;

/// <summary>Something in the cluster that an operator should know, with the next step.</summary>
/// <param name="Kind">What it is, for programs: a name that never changes.</param>
/// <param name="Subject">The node that it is about; empty for the whole cluster.</param>
/// <param name="What">What it is, for people: a sentence.</param>
/// <param name="NextStep">What to do about it, in sentences.</param>
internal sealed record Finding(string Kind, string Subject, string What, string NextStep)
{
    /// <summary>The command of the next step, to paste; empty if none fits every case.</summary>
    public string Command { get; init; } = "";

    /// <summary>Since when it is so; null until <see cref="FindingLog"/> has set it.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>For something that is a finding only once it has lasted for some time.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>What must not change during <see cref="Patience"/>. If it does, the time begins again.</summary>
    public string Progress { get; init; } = "";
}
