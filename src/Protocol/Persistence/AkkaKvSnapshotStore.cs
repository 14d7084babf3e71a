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
internal sealed class AkkaKvSnapshotStore : SnapshotStore
{
    private readonly PayloadCodec _payloads;
    private readonly IKeyValueStore _store;
    private readonly SnapshotLog _log;

    /// <summary>Null unless the store takes its key prefix from the journal.</summary>
    private readonly SharedSnapshots? _shared;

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
        var persistence = AkkaKvPersistence.Of(Context.System);
        _store = persistence.StoreFor(settings);
        if (!config.HasPath("key-prefix") && SharedSnapshots.JournalsOf(Context.System.Settings.Config) is [var main, ..] journals
            && main.KeyPrefix != settings.KeyPrefix)
        {
            _shared = new SharedSnapshots(settings, journals, RequestsFor);
            settings = settings with { KeyPrefix = main.KeyPrefix };
        }

        _log = new SnapshotLog(RequestsFor(settings), settings, persistence.Stopped);

        PersistenceRequests RequestsFor(PersistenceSettings plugin) =>
            new(persistence.StoreFor(plugin), plugin, new WriteIdSource(), TimeProvider.System, Random.Shared.NextDouble);
    }

    /// <inheritdoc/>
    protected override async Task<SelectedSnapshot> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        await _store.WhenServing.WaitAsync(cancellationToken).ConfigureAwait(false);
        var range = RangeOf(criteria);
        var row = await _log.LoadAsync(persistenceId, range, cancellationToken).ConfigureAwait(false);
        if (_shared is not null)
        {
            // Both prefixes may have snapshots from the time of an upgrade, and the shared one may have the later.
            if (row is not null) range = range with { Least = row.SequenceNr + 1 };
            row = await _shared.LoadAsync(persistenceId, range, cancellationToken).ConfigureAwait(false) ?? row;
        }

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
        return DeleteAsync(
            metadata.PersistenceId, range with { Least = metadata.SequenceNr, Greatest = metadata.SequenceNr }, cancellationToken);
    }

    /// <inheritdoc/>
    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        DeleteAsync(persistenceId, RangeOf(criteria), cancellationToken);

    /// <inheritdoc/>
    protected override bool ReceivePluginInternal(object message)
    {
        if (message is not SaveSnapshotFailure failure) return base.ReceivePluginInternal(message);
        _failed = failure.Metadata;
        return true;
    }

    private async Task DeleteAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken)
    {
        if (_shared is not null) await _shared.DeleteAsync(persistenceId, range, cancellationToken).ConfigureAwait(false);
        await _log.DeleteAsync(persistenceId, range, cancellationToken).ConfigureAwait(false);
    }

    private static SnapshotRange RangeOf(SnapshotSelectionCriteria criteria) => new(
        criteria.MinSequenceNr, criteria.MaxSequenceNr, criteria.MinTimestamp?.Ticks ?? 0, criteria.MaxTimeStamp.Ticks);
}
