using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

public sealed class AvailabilityTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_operation_should_need_only_the_replicas_of_its_own_keys() => Seeds.Run(
        output, "availability", 25, AvailabilityRun.Run,
        "renamed", "forwarded", "backup running", "intent recovered", "writer replaced");

    [Fact]
    public void Every_operation_on_an_ordinary_key_should_need_only_a_sloppy_quorum() => Seeds.Run(
        output, "availability", 25, OrdinaryAvailabilityRun.Run,
        "owners running: 0", "owners running: 1", "owners running: 2", "sloppy", "sloppy not found");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Backup_should_survive_an_outage_of_its_marker_only_without_transactions(bool hasTransaction)
    {
        using var cluster = Create(lost: TransactionKeys.Snapshot);
        var snapshot = cluster.ResultOf(cluster.Snapshots().BeginAsync());

        cluster.Fail();
        if (hasTransaction) Assert.Equal("Status OK", cluster.Connect().Run($"MSET {cluster.NewKey()} 1 {cluster.NewKey()} 1"));
        cluster.Recover();

        var error = Xunit.Record.Exception(() => cluster.Wait(cluster.Snapshots().ConfirmAsync(snapshot)));
        Assert.Equal(hasTransaction ? BackupErrors.SnapshotLost : null, ((SnapshotException?)error)?.Error);
    }

    [Fact]
    public void Backup_that_cannot_set_its_flags_should_not_delay_the_next_one()
    {
        using var cluster = Create(lost: TransactionKeys.Snapshot);
        var markerOwners = cluster.OwnersOf(TransactionKeys.Snapshot).ToList();
        cluster.Victims.Clear();
        cluster.Victims.AddRange(cluster.Simulation.Nodes.Except(markerOwners));

        cluster.Fail();
        var error = Assert.Throws<SnapshotException>(() => cluster.Wait(cluster.Snapshots().BeginAsync()));
        cluster.Recover();

        Assert.Equal(BackupErrors.Incomplete, error.Error);
        Assert.NotEqual(0UL, cluster.ResultOf(cluster.Snapshots().BeginAsync()));
    }

    [Fact]
    public void Read_of_a_locked_key_should_name_the_transaction_and_the_nodes_with_its_outcome()
    {
        var attempt = new AttemptId(new Guid("00000000000000000000000000000abc"), 7);
        using var cluster = Create(lost: TransactionKeys.Decision(attempt.Decision));
        var key = cluster.NewKey();
        var engine = cluster.AnyNode().Transactions.Engine;
        cluster.Wait(engine.Steps.SendAsync(new StageIntent(UnicodeText.ToUtf8(key), new Intent(attempt)), engine.Environment.DefaultDeadline).AsTask());

        cluster.Fail();

        var names = string.Join(", ", cluster.Victims.Select(node => node.Name).Order());
        Assert.Matches($"^Error TRYAGAIN The key is locked by the transaction 0+abc/7, .*: {names}", cluster.Connect().Run($"GET {key}"));
    }

    [Fact]
    public void Gathering_should_not_abort_WATCH_or_be_repeated()
    {
        using var cluster = Create(lost: TransactionKeys.Snapshot);
        var client = cluster.Connect();
        client.Run($"RPUSH old {string.Join(' ', Enumerable.Range(0, 2_000))}");
        client.Run("RENAME old list; WATCH list");
        var steps = 0;
        cluster.Simulation.InterceptStep = (_, request, send) =>
        {
            if (request is StepVector or StageIntent) steps++;
            return send(request);
        };

        cluster.Sweep();
        var stepsOfFirstSweep = steps;
        cluster.Sweep();

        Assert.NotEqual(0, stepsOfFirstSweep);
        Assert.Equal(stepsOfFirstSweep, steps);
        Assert.EndsWith("Array [Bulk 1999]", client.Run("MULTI; RPOP list; EXEC"), StringComparison.Ordinal);
    }

    [Fact]
    public void Forwarded_requests_should_reuse_a_receipt_on_the_owners_of_their_key()
    {
        using var cluster = Create(lost: TransactionKeys.Snapshot);
        var writers = new ReceiptWriters(cluster.AnyNode().Transactions.Engine.Environment);
        foreach (var key in Enumerable.Range(0, 20).Select(_ => UnicodeText.ToUtf8(cluster.NewKey())))
        {
            var writer = writers.Next([key]).Source;

            Assert.Equal(writer, writers.Next([key]).Source);
            Assert.Empty(cluster.OwnersOf(TransactionKeys.Receipt(writer)).Except(cluster.OwnersOf(key)));
        }
    }

    private static OutageCluster Create(ReadOnlyMemory<byte> lost)
    {
        var cluster = new OutageCluster(seed: 1, nodes: 6);
        cluster.Victims.AddRange(cluster.OwnersOf(lost).Take(2));
        return cluster;
    }
}
