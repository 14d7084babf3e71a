using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Akka deletes a snapshot that failed to save. The previous snapshot must survive.</summary>
[Collection(SharedCluster.Name)]
public sealed class SnapshotFailureTests : TestKit, IClassFixture<PersistenceClient>
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    private readonly string _id = $"snapshots-{Guid.NewGuid():N}";
    private readonly TestProbe _probe;
    private readonly IActorRef _store;

    public SnapshotFailureTests(PersistenceClient client)
        : base(client.CreateSystem())
    {
        _probe = CreateTestProbe();
        _store = Akka.Persistence.Persistence.Instance.Apply(Sys).SnapshotStoreFor(AkkaKvPersistence.SnapshotStoreId);
    }

    private FailingStore Cluster => (FailingStore)Sys.Settings.Setup.Get<AkkaKvPersistenceSetup>().Value.Store;

    [Theory]
    [InlineData("index", 5)]
    [InlineData("5", 5)]
    [InlineData("index", 6)]
    [InlineData("6", 6)]
    public async Task Save_that_fails_should_change_nothing(string row, long sequenceNr)
    {
        await SaveAsync(5, "good", Noon);
        await FailAsync(row, sequenceNr);

        Assert.Equal((5, "good"), await LoadAsync(SnapshotSelectionCriteria.Latest));
        Assert.Equal((5, "good"), await LoadAsync(new SnapshotSelectionCriteria(long.MaxValue, Noon)));

        // Later saves and deletes work normally.
        await SaveAsync(sequenceNr, "better", Noon.AddSeconds(20));
        Assert.Equal((sequenceNr, "better"), await LoadAsync(SnapshotSelectionCriteria.Latest));
        _store.Tell(new DeleteSnapshots(_id, SnapshotSelectionCriteria.Latest), _probe.Ref);
        await _probe.ExpectMsgAsync<DeleteSnapshotsSuccess>();
        Assert.Null(await LoadAsync(SnapshotSelectionCriteria.Latest));
    }

    [Fact]
    public async Task Save_with_a_lost_response_should_leave_a_snapshot_with_its_number()
    {
        await SaveAsync(5, "good", Noon);
        Cluster.TakesEffect = true;
        await FailAsync("5", 5);
        Assert.Equal((5, "new"), await LoadAsync(SnapshotSelectionCriteria.Latest));
    }

    [Fact]
    public async Task Snapshot_that_is_too_large_or_has_no_serializer_should_leave_the_one_before()
    {
        await SaveAsync(5, "good", Noon);
        foreach (var snapshot in (object[])[new byte[1024 * 1024], new JournalTests.Unspeakable()])
        {
            _store.Tell(new SaveSnapshot(new SnapshotMetadata(_id, 5, Noon.AddSeconds(10)), snapshot), _probe.Ref);
            await _probe.ExpectMsgAsync<SaveSnapshotFailure>();
            Assert.Equal((5, "good"), await LoadAsync(SnapshotSelectionCriteria.Latest));
        }
    }

    /// <summary>A save in which one row's put is rejected.</summary>
    private async Task FailAsync(string row, long sequenceNr)
    {
        Cluster.Instead = request =>
            request is Put && Encoding.UTF8.GetString(request.Key.Span).EndsWith($"{_id}/{row}", StringComparison.Ordinal)
            ? new BadRequest("The test wants it so.")
            : null;
        _store.Tell(new SaveSnapshot(new SnapshotMetadata(_id, sequenceNr, Noon.AddSeconds(10)), "new"), _probe.Ref);
        Assert.IsType<AkkaKvException>((await _probe.ExpectMsgAsync<SaveSnapshotFailure>()).Cause.GetBaseException());
        Cluster.Instead = _ => null;
    }

    private async Task SaveAsync(long sequenceNr, object snapshot, DateTime timestamp)
    {
        _store.Tell(new SaveSnapshot(new SnapshotMetadata(_id, sequenceNr, timestamp), snapshot), _probe.Ref);
        await _probe.ExpectMsgAsync<SaveSnapshotSuccess>();
    }

    private async Task<(long SequenceNr, object Snapshot)?> LoadAsync(SnapshotSelectionCriteria criteria)
    {
        _store.Tell(new LoadSnapshot(_id, criteria, long.MaxValue), _probe.Ref);
        return (await _probe.ExpectMsgAsync<LoadSnapshotResult>()).Snapshot is { } found
            ? (found.Metadata.SequenceNr, found.Snapshot)
            : null;
    }
}
