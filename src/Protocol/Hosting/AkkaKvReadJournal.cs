using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Protocol;
using PersistenceSettings = AkkaKv.Protocol.PersistenceSettings;

namespace AkkaKv.Hosting;

/// <summary>
/// An Akka.Persistence.Query read journal that queries the events stored by <see cref="AkkaKvJournal"/> by persistence ID, by tag, or
/// all together. Live queries keep emitting new events. <c>Current...</c> queries complete after the last event that existed when they
/// started.
/// </summary>
/// <remarks>
/// <para>An offset is a <see cref="Sequence"/> that is unique within its tag. A consumer that stores each event's offset and resumes from
/// it receives every event exactly once, even if several processes write concurrently or crash mid-write. <see cref="Offset.NoOffset"/>
/// starts from the first event.</para>
/// <para>Queries return only events that were acknowledged or that every recovery is guaranteed to replay. If a writer crashes during a
/// persist, a tag query waits for the persist timeout (<c>timeout</c>) before it continues.</para>
/// <para>A stream fails with <see cref="AkkaKvRequestException"/> if the cluster does not respond in time. Restart it from the last offset,
/// for example with a <c>RestartSource</c>.</para>
/// </remarks>
/// <example>
/// <code>
/// var journal = PersistenceQuery.Get(system).ReadJournalFor&lt;AkkaKvReadJournal&gt;(AkkaKvReadJournal.Identifier);
/// await journal.EventsByTag("order", Offset.Sequence(done)).RunForeach(e => Console.WriteLine(e.Event), system.Materializer());
/// </code>
/// </example>
public sealed class AkkaKvReadJournal : IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery,
    ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The read journal's plugin ID.</summary>
    public const string Identifier = "akka.persistence.query.journal.akkakv";

    private readonly TimeSpan _refresh;
    private readonly TimeSpan _idsRefresh;
    private readonly PayloadCodec _payloads;
    private readonly EventAdapters _adapters;
    private readonly LogReader _events;
    private readonly LogReader _tagIndexes;
    private readonly TagReader _tags;
    private readonly IdReader _ids;
    private readonly AllEventsReader? _allEvents;

    /// <summary>Called by <see cref="AkkaKvReadJournalProvider"/>.</summary>
    internal AkkaKvReadJournal(ExtendedActorSystem system, Config config)
    {
        _refresh = Interval(config, "refresh-interval", TimeSpan.FromSeconds(1));
        _idsRefresh = Interval(config, "ids-refresh-interval", TimeSpan.FromSeconds(30));
        var journal = config.GetString("write-plugin", AkkaKvPersistence.JournalId);
        _adapters = Persistence.Instance.Apply(system).AdaptersFor(journal);
        var settings = PersistenceSettings.From(system.Settings.Config.GetConfig(journal), system.Settings.Config);
        var requests = new PersistenceRequests(
            AkkaKvPersistence.Of(system).StoreFor(settings), settings, new WriteIdSource(), TimeProvider.System, Random.Shared.NextDouble);
        _payloads = new PayloadCodec(system);
        _events = new LogReader(EventLog.Kind, requests, settings, Guid.NewGuid);
        _tagIndexes = new LogReader(TagIndex.Kind, requests, settings, Guid.NewGuid);
        _tags = new TagReader(_tagIndexes, _events, requests, settings);
        _ids = new IdReader(requests, settings);
        var backfillInterval = Interval(config, "backfill-interval", TimeSpan.FromMinutes(10));
        _allEvents = settings.AllEvents ? new AllEventsReader(requests, settings, Guid.NewGuid, backfillInterval) : null;
    }

    private AllEventsReader AllEventsReader => _allEvents ?? throw new InvalidOperationException(
        "Queries of all events need an index, which is disabled. Set AllEvents in the journal's options, or all-events = on in its HOCON.");

    /// <summary>The reference configuration. Akka.Persistence.Query calls this method, so the application need not add it.</summary>
    public static Config DefaultConfiguration() => AkkaKvPersistence.DefaultConfig();

    /// <summary>
    /// Streams the IDs of all actors that have persisted events, in no particular order, followed by new IDs as they appear. Watches
    /// all journal keys, scans the whole cluster after <c>ids-refresh-interval</c> without a new ID, and keeps all IDs in memory.
    /// </summary>
    public Source<string, NotUsed> PersistenceIds() => Source.From(() => _ids.ReadAsync(_idsRefresh, default));

    /// <summary>Streams the IDs of all actors that have persisted events, in no particular order. Scans the whole cluster once.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => WithLookahead(Source.From(() => _ids.ReadAsync(null, default)));

    /// <summary>Streams an actor's events in an inclusive range of sequence numbers. Completes only after the end of the range.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Envelopes(() => _events.EventsAsync(persistenceId, fromSequenceNr, toSequenceNr, _refresh, default));

    /// <summary>Streams an actor's existing events in an inclusive range of sequence numbers, then completes.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Envelopes(() => _events.EventsAsync(persistenceId, fromSequenceNr, toSequenceNr, null, default));

    /// <summary>Streams the events with a tag after an offset, or from the start if the offset is null. Never completes.</summary>
    /// <exception cref="ArgumentException">The offset is neither a <see cref="Sequence"/> nor <see cref="NoOffset"/>.</exception>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) => ByTag(tag, offset, _refresh);

    /// <summary>Streams the existing events with a tag after an offset, or from the start if the offset is null, then completes.</summary>
    /// <exception cref="ArgumentException">The offset is neither a <see cref="Sequence"/> nor <see cref="NoOffset"/>.</exception>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) => ByTag(tag, offset, null);

    /// <summary>
    /// Streams all events after an offset, or from the start if the offset is null. Never completes. Events that were written without
    /// <c>all-events</c> are indexed in the background, at the start and after each <c>backfill-interval</c>.
    /// </summary>
    /// <exception cref="ArgumentException">The offset is neither a <see cref="Sequence"/> nor <see cref="NoOffset"/>.</exception>
    /// <exception cref="InvalidOperationException">The journal's <c>all-events</c> setting is off.</exception>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => All(offset, _refresh);

    /// <summary>
    /// Streams all existing events after an offset, or from the start if the offset is null, then completes. First scans the whole cluster
    /// to index the events that were written without <c>all-events</c>.
    /// </summary>
    /// <exception cref="ArgumentException">The offset is neither a <see cref="Sequence"/> nor <see cref="NoOffset"/>.</exception>
    /// <exception cref="InvalidOperationException">The journal's <c>all-events</c> setting is off.</exception>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => All(offset, null);

    /// <summary>The stored events with a tag, or all of them if the tag is null. <see cref="Decode"/> turns them into envelopes.</summary>
    internal IAsyncEnumerable<FoundEvent> ReadAsync(string? tag, long after, bool isLive, CancellationToken cancellationToken) =>
        tag is null
            ? AllEventsReader.ReadAsync(after, isLive ? _refresh : null, cancellationToken)
            : _tags.ReadAsync(UnicodeText.Checked(tag, "tag"), after, isLive ? _refresh : null, cancellationToken);

    /// <summary>The last offset of a tag's index, or of the index of all events.</summary>
    internal Task<long> EndAsync(string? tag, CancellationToken cancellationToken) => tag is null
        ? AllEventsReader.EndAsync(cancellationToken)
        : _tagIndexes.EndAsync(UnicodeText.Checked(tag, "tag"), cancellationToken);

    private static TimeSpan Interval(Config config, string key, TimeSpan byDefault)
    {
        var interval = config.GetTimeSpan(key, byDefault, allowInfinite: false);
        return interval >= TimeSpan.FromMilliseconds(10) && interval <= TimeSpan.FromDays(1)
            ? interval
            : throw new ConfigurationException($"{Identifier}.{key} is {interval.TotalMilliseconds} ms; it must be from 10 ms to 1 day.");
    }

    private static long NumberOf(Offset? offset) => offset switch
    {
        Sequence sequence => Math.Clamp(sequence.Value, 0, long.MaxValue - 1),
        NoOffset or null => 0,
        _ => throw new ArgumentException(
            $"{offset.GetType().Name} offsets are not supported. Use an event's offset, Offset.Sequence(n), or Offset.NoOffset().",
            nameof(offset)),
    };

    private Source<EventEnvelope, NotUsed> ByTag(string tag, Offset? offset, TimeSpan? refresh)
    {
        var after = NumberOf(offset);
        return Envelopes(() => _tags.ReadAsync(UnicodeText.Checked(tag, "tag"), after, refresh, default));
    }

    private Source<EventEnvelope, NotUsed> All(Offset? offset, TimeSpan? refresh)
    {
        var (reader, after) = (AllEventsReader, NumberOf(offset));
        return Envelopes(() => reader.ReadAsync(after, refresh, default));
    }

    private Source<EventEnvelope, NotUsed> Envelopes(Func<IAsyncEnumerable<FoundEvent>> events) =>
        WithLookahead(Source.From(events).SelectMany(Decode));

    /// <summary>Reads one element ahead, so that a stream completes after its last element without waiting for more demand.</summary>
    private static Source<T, NotUsed> WithLookahead<T>(Source<T, NotUsed> source) => source.Buffer(1, OverflowStrategy.Backpressure);

    /// <summary>Deserializes an event and applies its adapter. All resulting envelopes have the same offset.</summary>
    internal IEnumerable<EventEnvelope> Decode(FoundEvent found)
    {
        var payload = _payloads.Decode(found.Event.Payload);
        // An adapter may turn one event into several, or into none.
        return _adapters.Get(payload.GetType()).FromJournal(payload, found.Event.Manifest).Events.Select(adapted => new EventEnvelope(
            Offset.Sequence(found.Offset), found.PersistenceId, found.Event.SequenceNr, adapted, found.Event.Timestamp,
            [.. found.Event.Tags]));
    }
}

/// <summary>Creates the read journal of an actor system. Called by Akka.</summary>
internal sealed class AkkaKvReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    /// <inheritdoc/>
    public IReadJournal GetReadJournal() => new AkkaKvReadJournal(system, config);
}
