using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>
/// Another process is writing events for the same persistent actor. This writer's events were not acknowledged, and a recovery shows
/// whether they were stored. The local actor has stopped and will recover the other writer's events when restarted. Make sure that only one
/// process runs the actor.
/// </summary>
public sealed class SecondWriterException : Exception
{
    /// <summary>Creates the exception for a persistence ID and the first conflicting sequence number.</summary>
    public SecondWriterException(string persistenceId, long sequenceNr)
        : base(string.Create(CultureInfo.InvariantCulture,
            $"'{persistenceId}' has a second writer: another process has claimed event {sequenceNr}. "
            + $"Make sure that only one process runs this actor, then restart it to recover the other writer's events."))
    {
    }
}

/// <summary>An atomic write of events, or a snapshot, does not fit in a row. Nothing was written.</summary>
public sealed class RowTooLargeException : Exception
{
    /// <summary>Creates the exception from a description of the oversized item, its size in bytes, and the limit.</summary>
    public RowTooLargeException(string what, long bytes, int limit)
        : base(string.Create(CultureInfo.InvariantCulture,
            $"{what} is {bytes} bytes, but the limit is {limit} (the plugin's value-bytes and the cluster's akkakv.limits.value-bytes). "
            + $"Persist less data at once, or store large payloads under separate keys."))
    {
    }
}

/// <summary>A persistence ID is too long to be part of a key. Nothing was written.</summary>
public sealed class PersistenceIdTooLongException : Exception
{
    /// <summary>Creates the exception for a persistence ID and the key length that it would require.</summary>
    public PersistenceIdTooLongException(string persistenceId, int bytes)
        : base(string.Create(CultureInfo.InvariantCulture,
            $"The persistence ID '{persistenceId[..Math.Min(persistenceId.Length, 64)]}...' needs a key of {bytes} bytes, "
            + $"but the limit is {KeyLimits.MaximumBytes}. Use a shorter ID."))
    {
    }
}

/// <summary>
/// Appending to a tag's index timed out, usually because other processes write the same tag. The events were not written.
/// </summary>
public sealed class TagBusyException : Exception
{
    private const string Causes =
        "Its replicas are slow or cannot write, which 'akkakv status' shows, or other processes are writing to it. Restart the actor.";

    /// <summary>Creates the exception for a tag.</summary>
    public TagBusyException(string tag)
        : base($"Timed out appending to the index for tag '{tag}'. {Causes} If this happens often, give each process its own tag.")
    {
    }

    /// <summary>Creates the exception for the index of all events.</summary>
    internal TagBusyException()
        : base("Timed out appending to the index of all events. "
            + $"{Causes} If this happens often, turn all-events off, and give each process its own tag.")
    {
    }
}

/// <summary>A row is missing from the middle of a log: too few replicas have it, or another client deleted it.</summary>
public sealed class MissingEventsException : Exception
{
    /// <summary>Creates the exception for a persistence ID and the first missing sequence number.</summary>
    public MissingEventsException(string persistenceId, long sequenceNr)
        : base(string.Create(CultureInfo.InvariantCulture,
            $"Replay of '{persistenceId}' stopped because event {sequenceNr} is missing although later events exist. "
            + $"Make sure that all replicas of the key are up, then retry. If the event is lost, run 'akkakv journal repair'."))
    {
    }
}
