using AkkaKv.Cluster.Tests;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cli.Tests;

/// <summary>Runs <see cref="BackupModel"/>. AKKAKV_BACKUP_SEEDS sets the number of seeds, and AKKAKV_BACKUP_SEED runs only one.</summary>
public sealed class BackupModelTests(BackupClusters clusters, ITestOutputHelper output) : IClassFixture<BackupClusters>
{
    private const int Steps = 40;

    [Fact]
    [Soak("backup")]
    public Task Every_sequence_should_keep_the_promises_of_backup_and_restore() => TestSize.Number("AKKAKV_BACKUP_SEED", 0) is > 0 and var one
        ? Seeded.RunOnceAsync(one, random => RunAsync(random, BackupBug.None))
        : Seeded.RunAsync(TestSize.Number("AKKAKV_BACKUP_SEEDS", 1), seed => RunAsync(new Random(seed), BackupBug.None));

    [Theory]
    [InlineData(BackupBug.ResumesRestore, 3, "skipped keys")]
    [InlineData(BackupBug.RepeatOverwrites, 1, "overwritten without --overwrite")]
    [InlineData(BackupBug.TrustsFiles, 6, "cannot be restored|was not kept")]
    [InlineData(BackupBug.TakesLatest, 4, "several clusters")]
    [InlineData(BackupBug.IgnoresTime, 7, "another backup than")]
    [Soak("procedures")]
    public async Task Planted_bug_should_be_found(BackupBug bug, int firstSeed, string violation)
    {
        // The first seed usually finds the bug, but runs are not deterministic, so the search continues if it does not.
        for (var seed = firstSeed; seed <= 100; seed++)
        {
            try
            {
                await RunAsync(new Random(seed), bug);
            }
            catch (BackupViolationException e)
            {
                var promise = e.Message.Split('\n')[0];
                output.WriteLine($"Seed {seed}: {promise}");
                if (violation.Split('|').Any(promise.Contains)) return;
            }
        }

        Assert.Fail($"No seed has found {bug}.");
    }

    private async Task RunAsync(Random random, BackupBug bug)
    {
        using var user = new BackupOperator(clusters, bug);
        await new BackupModel(user, random).RunAsync(Steps);
    }
}
