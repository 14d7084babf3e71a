using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Starts a backup over if an outage in another data center begins or ends while it runs.</summary>
/// <param name="source">The cluster.</param>
/// <param name="warn">Receives a message if the backup starts over.</param>
internal sealed class LocalFallback(IBackupSource source, Action<string> warn)
{
    /// <summary>Enough for a complete backup, an isolated one and an unconfirmed one.</summary>
    private const int Attempts = 3;

    /// <param name="cluster">The cluster before the first attempt.</param>
    /// <param name="runAsync">Plans and runs a backup with the scope <see cref="ClusterMetadata.Local"/>.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    public async Task<T> RunAsync<T>(ClusterMetadata cluster, Func<ClusterMetadata, Task<T>> runAsync, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await runAsync(cluster);
            }
            catch (CliException e) when (cluster.SpansDataCenters && IsCausedByReplicas(e))
            {
                var next = attempt < Attempts ? await TryPlanNextAsync(cluster.Local, cancellation) : null;
                if (next is null) throw Explained(e, cluster);
                warn($"{e.Message} The backup starts over.");
                cluster = next;
            }
        }
    }

    public static bool IsCausedByReplicas(CliException failure) => failure.Error is BackupErrors.Incomplete or BackupErrors.IsolationLost;

    private static CliException Explained(CliException failure, ClusterMetadata cluster)
    {
        var nextStep = cluster.Local is null
            ? $"{failure.NextStep} If another data center is slow, --local takes a partial backup without it."
            : "Check the nodes with `akkakv status`, and run the backup again.";
        return new CliException(ExitCode.Unavailable, failure.Message, nextStep, failure.Error);
    }

    /// <summary>Returns null if no other scope can succeed.</summary>
    private async Task<ClusterMetadata?> TryPlanNextAsync(LocalScope? failed, CancellationToken cancellation)
    {
        var cluster = await source.DescribeAsync(backup: null, cancellation);
        if (!LocalScope.AreAlike(cluster.Local, failed)) return cluster;
        return cluster.Local is { Mode: not LocalBackupModes.Unconfirmed } local
            ? cluster with { Local = local with { Mode = LocalBackupModes.Unconfirmed } }
            : null;
    }
}
