using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>An Akka.Persistence journal backed by AkkaKv, configured under <c>akka.persistence.journal.akkakv</c>.</summary>
/// <remarks>
/// <para>A successful persist means that the events are synced to disk on W replicas, the log has no competing writer, and every later
/// recovery will replay the events. If there is a competing writer, the persist fails with <see cref="SecondWriterException"/>. If the
/// cluster does not respond in time, it fails with <see cref="AkkaKvException"/>, and the next recovery shows whether the events were
/// stored. Events that cannot be serialized or do not fit in a row (<see cref="RowTooLargeException"/>) are rejected without being
/// written.</para>
/// <para>The events of one <c>PersistAll</c> call are atomic: a recovery replays all of them or none. Pending events are batched.</para>
/// </remarks>
internal sealed class AkkaKvJournal : AsyncWriteJournal
{
    /// <summary>Space reserved for a row's fields other than its events.</summary>
    private const int RowOverheadBytes = 128;

    private readonly PersistenceSettings _settings;
    private readonly PayloadCodec _payloads;
    private readonly NamedTypes _types;
    private readonly IKeyValueStore _store;
    private readonly EventLog _log;
    private readonly TimeProvider _time = TimeProvider.System;

    /// <summary>Called by Akka with the plugin's section of the configuration.</summary>
    public AkkaKvJournal(Config config)
    {
        _settings = PersistenceSettings.From(config, Context.System.Settings.Config);
        _payloads = new PayloadCodec((ExtendedActorSystem)Context.System);
        var persistence = AkkaKvPersistence.Of(Context.System);
        _types = persistence.Types;
        _store = persistence.StoreFor(_settings);
        var requests = new PersistenceRequests(_store, _settings, new WriteIdSource(), _time, Random.Shared.NextDouble);
        _log = new EventLog(requests, _settings, Guid.NewGuid, persistence.Stopped);
        var logger = Context.GetLogger();
        var trim = new AutomaticTrim(
            requests, _settings, _time.GetUtcNow, Guid.NewGuid,
            e => logger.Warning("Could not trim the indexes of the journal, and will try again: {0}", e.Message), persistence.Stopped);
        _log.EventsRemoved += trim.EventsRemoved;
    }

    /// <inheritdoc/>
    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var writes = messages.ToList();
        var rejections = new Exception?[writes.Count];
        var rows = new Dictionary<string, List<Entry>>(StringComparer.Ordinal);
        for (var index = 0; index < writes.Count; index++)
        {
            try
            {
                Pack(rows, writes[index].PersistenceId, Encode(writes[index]));
            }
            // Serializers can throw any exception. Akka then rejects this write, and the actor continues.
            catch (Exception e)
            {
                rejections[index] = e;
            }
        }

        await Task.WhenAll(rows.Select(log => _log.AppendAsync(log.Key, log.Value, cancellationToken))).ConfigureAwait(false);
        return rejections.Any(rejection => rejection is not null) ? [.. rejections!] : null!;
    }

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _log.DeleteAsync(persistenceId, toSequenceNr, cancellationToken);

    /// <inheritdoc/>
    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        await _store.WhenServing.WaitAsync(cancellationToken).ConfigureAwait(false);
        return await _log.ReadHighestAsync(persistenceId, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback) =>
        _log.ReplayAsync(persistenceId, fromSequenceNr, toSequenceNr, max, one => recoveryCallback(new Persistent(
            _payloads.Decode(one.Payload), one.SequenceNr, persistenceId, one.Manifest, isDeleted: false, ActorRefs.NoSender,
            one.WriterGuid, one.Timestamp)));

    private Entry Encode(AtomicWrite write)
    {
        var entry = new Entry();
        foreach (var one in (IImmutableList<IPersistentRepresentation>)write.Payload)
        {
            var (payload, tags) = one.Payload is Tagged tagged ? (tagged.Payload, tagged.Tags) : (one.Payload, []);
            if (_types.Of(payload.GetType())?.Tag is { } tag) tags = tags.Add(tag);
            entry.Events.Add(new Event
            {
                SequenceNr = one.SequenceNr,
                Payload = _payloads.Encode(payload),
                Manifest = UnicodeText.Checked(one.Manifest ?? "", "manifest"),
                WriterGuid = one.WriterGuid ?? "",
                Timestamp = one.Timestamp > 0 ? one.Timestamp : _time.GetUtcNow().Ticks,
                Tags = { tags.Order(StringComparer.Ordinal).Select(_log.CheckedTag) },
            });
            entry.Last = one.SequenceNr;
        }

        // The tag index assigns the offset later. Until then, the largest value reserves enough space for it.
        foreach (var tag in entry.Events.SelectMany(one => one.Tags).Distinct(StringComparer.Ordinal))
            entry.Offsets.Add(new TagOffset { Tag = tag, First = long.MaxValue });
        var bytes = entry.CalculateSize() + RowOverheadBytes;
        return bytes <= _settings.ValueBytes
            ? entry
            : throw new RowTooLargeException(
                $"The write of events {write.LowestSequenceNr} to {write.HighestSequenceNr} for '{write.PersistenceId}'",
                bytes, _settings.ValueBytes);
    }

    /// <summary>Adds a write to its log's last pending row if it fits, otherwise to a new row.</summary>
    private void Pack(Dictionary<string, List<Entry>> rows, string persistenceId, Entry write)
    {
        if (!rows.TryGetValue(persistenceId, out var entries)) rows.Add(persistenceId, entries = []);
        var limit = Math.Min(_settings.RowBytes, _settings.ValueBytes - RowOverheadBytes);
        if (entries.Count > 0 && entries[^1].CalculateSize() + write.CalculateSize() <= limit)
        {
            entries[^1].Events.AddRange(write.Events);
            entries[^1].Offsets.AddRange(write.Offsets.Where(offset => entries[^1].Offsets.All(known => known.Tag != offset.Tag)).ToList());
            entries[^1].Last = write.Last;
        }
        else
        {
            entries.Add(write);
        }
    }
}
