using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>An Akka.Persistence snapshot store backed by AkkaKv, configured under <c>akka.persistence.snapshot-store.akkakv</c>.</summary>
/// <remarks>
/// Saving a snapshot that does not fit in a row fails with <see cref="RowTooLargeException"/>. The store keeps each actor's latest
/// snapshots (the <c>snapshots</c> setting) and deletes older ones automatically. A failed save never removes an existing snapshot.
/// </remarks>
public sealed class AkkaKvSnapshotStore : SnapshotStore
{
    private readonly PayloadCodec _payloads;
    private readonly IKeyValueStore _store;
    private readonly SnapshotLog _log;

    /// <summary>
    /// The metadata of the most recent failed save. Akka requests deletion of that snapshot before it notifies the actor, and the store
    /// must ignore the request: either nothing was written, or the new snapshot replaced an older one with the same sequence number and is
    /// now the only copy.
    /// </summary>
    private SnapshotMetadata? _failed;

    /// <summary>Called by Akka with the plugin's section of the configuration.</summary>
    public AkkaKvSnapshotStore(Config config)
    {
        var settings = PersistenceSettings.From(config, Context.System.Settings.Config);
        _payloads = new PayloadCodec((ExtendedActorSystem)Context.System);
        _store = AkkaKvPersistence.Of(Context.System).StoreFor(settings);
        _log = new SnapshotLog(
            new PersistenceRequests(_store, settings, new WriteIdSource(), TimeProvider.System, Random.Shared.NextDouble), settings);
    }

    /// <inheritdoc/>
    protected override async Task<SelectedSnapshot> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        await _store.WhenServing.WaitAsync(cancellationToken).ConfigureAwait(false);
        var row = await _log.LoadAsync(persistenceId, RangeOf(criteria), cancellationToken).ConfigureAwait(false);
        return row is null
            ? null!
            : new SelectedSnapshot(
                new SnapshotMetadata(persistenceId, row.SequenceNr, new DateTime(row.TimestampTicks, DateTimeKind.Utc)),
                _payloads.Decode(row.Payload));
    }

    /// <inheritdoc/>
    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) =>
        _log.SaveAsync(
            metadata.PersistenceId,
            new SnapshotRow
            {
                SequenceNr = metadata.SequenceNr,
                TimestampTicks = metadata.Timestamp.Ticks,
                Payload = _payloads.Encode(snapshot),
            },
            cancellationToken);

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        if (ReferenceEquals(metadata, _failed)) return Task.CompletedTask;
        var range = metadata.Timestamp == DateTime.MinValue
            ? SnapshotRange.All
            : SnapshotRange.All with { LeastTime = metadata.Timestamp.Ticks, GreatestTime = metadata.Timestamp.Ticks };
        return _log.DeleteAsync(
            metadata.PersistenceId, range with { Least = metadata.SequenceNr, Greatest = metadata.SequenceNr }, cancellationToken);
    }

    /// <inheritdoc/>
    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _log.DeleteAsync(persistenceId, RangeOf(criteria), cancellationToken);

    /// <inheritdoc/>
    protected override bool ReceivePluginInternal(object message)
    {
        if (message is not SaveSnapshotFailure failure) return base.ReceivePluginInternal(message);
        _failed = failure.Metadata;
        return true;
    }

    private static SnapshotRange RangeOf(SnapshotSelectionCriteria criteria) => new(
        criteria.MinSequenceNr, criteria.MaxSequenceNr, criteria.MinTimestamp?.Ticks ?? 0, criteria.MaxTimeStamp.Ticks);
}
