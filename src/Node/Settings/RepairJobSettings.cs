namespace AkkaKv.Node;

/// <summary>Settings for scheduled full repair across the cluster.</summary>
internal sealed record RepairJobSettings
{
    /// <summary>False if no repair jobs run. Background anti-entropy is not affected.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>True if tombstones are purged automatically: when they accumulate, and after each full round.</summary>
    public required bool Purges { get; init; }

    /// <summary>How often each partition gets a full repair round.</summary>
    public required TimeSpan RoundInterval { get; init; }

    /// <summary>The maximum number of partitions repaired concurrently, across the cluster.</summary>
    public required int Places { get; init; }

    /// <summary>How often a job that has work requests or renews its lease.</summary>
    public required TimeSpan StepInterval { get; init; }

    /// <summary>The timeout for one exchange between two replicas.</summary>
    public required TimeSpan ExchangeLimit { get; init; }

    /// <summary>How long a lease lasts without renewal: three step intervals.</summary>
    public TimeSpan Lease => 3 * StepInterval;

    /// <summary>How often a job without work checks whether a round is due.</summary>
    internal TimeSpan IdleInterval => 12 * StepInterval;

    internal static RepairJobSettings Read(SettingsReader read) => new()
    {
        IsEnabled = read.Switch("akkakv.repair-jobs.enabled"),
        Purges = read.Switch("akkakv.repair-jobs.purges"),
        RoundInterval = read.Duration("akkakv.repair-jobs.round-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
        Places = read.Number("akkakv.repair-jobs.places", 1, 1024),
        StepInterval = read.Duration("akkakv.repair-jobs.step-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
        ExchangeLimit = read.Duration("akkakv.repair-jobs.exchange-limit", TimeSpan.FromSeconds(1), TimeSpan.FromDays(1)),
    };
}
