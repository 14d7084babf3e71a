using System.Globalization;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace AkkaKv.Cluster.Tests;

/// <summary>Persists the numbers 1, 2, 3 and so on, and saves snapshots. Reports its first failure to the test.</summary>
internal sealed class CountingActor : ReceivePersistentActor
{
    public const string Tag = "count";

    private const int SnapshotInterval = 4;

    private readonly TaskCompletionSource<Exception> _failure;
    private long _count;

    public CountingActor(string id, bool deletesEvents, TaskCompletionSource<Exception> failure)
    {
        PersistenceId = id;
        _failure = failure;
        Recover<SnapshotOffer>(offer => Apply(offer.Snapshot, offer.Metadata.SequenceNr));
        Recover<string>(number => Apply(number, _count + 1));
        Command<Request>(request => request == Request.Read, _ => Sender.Tell(_count));
        Command<Request>(_ => Persist(new Tagged($"{_count + 1}", [Tag]), _ => OnPersisted()));
        Command<SaveSnapshotSuccess>(saved =>
        {
            if (deletesEvents) DeleteMessages(saved.Metadata.SequenceNr);
        });
        Command<SaveSnapshotFailure>(failed => failure.TrySetResult(failed.Cause));
        Command<DeleteMessagesFailure>(failed => failure.TrySetResult(failed.Cause));
    }

    public enum Request
    {
        Read,
        Increment,
    }

    public override string PersistenceId { get; }

    protected override void OnRecoveryFailure(Exception reason, object message) => _failure.TrySetResult(reason);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _failure.TrySetResult(cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _failure.TrySetResult(cause);

    private void Apply(object stored, long expected)
    {
        _count = long.Parse((string)stored, CultureInfo.InvariantCulture);
        if (_count != expected) _failure.TrySetResult(new InvalidDataException($"{PersistenceId} recovered {_count}, not {expected}."));
    }

    private void OnPersisted()
    {
        _count++;
        if (_count != LastSequenceNr)
            _failure.TrySetResult(new InvalidDataException($"{PersistenceId} stored event {_count} at position {LastSequenceNr}."));
        if (_count % SnapshotInterval == 0) SaveSnapshot($"{_count}");
        Sender.Tell(_count);
    }
}
