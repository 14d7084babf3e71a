namespace AkkaKv.Node;

/// <summary>A condition in the cluster that needs an operator's attention, with the recommended action.</summary>
/// <param name="Kind">A stable, machine-readable identifier.</param>
/// <param name="Subject">The affected node or data center; empty for the whole cluster.</param>
/// <param name="What">A one-sentence description.</param>
/// <param name="NextStep">The recommended action, in full sentences.</param>
internal sealed record Finding(string Kind, string Subject, string What, string NextStep)
{
    /// <summary>A ready-to-run command for the next step; empty if no single command fits every case.</summary>
    public string Command { get; init; } = "";

    /// <summary>When the condition began. If null, <see cref="FindingLog"/> sets it.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>How long the condition must last before it is reported.</summary>
    public TimeSpan MinimumDuration { get; init; }

    /// <summary>A progress marker. Any change restarts the <see cref="MinimumDuration"/> timer.</summary>
    public string Progress { get; init; } = "";
}
