using System.Text.Json.Serialization;

namespace AkkaKv.Node;

/// <summary>A process's claim to be one of the workers of a restore.</summary>
/// <param name="Number">From 1 to <paramref name="Count"/>.</param>
/// <param name="Count">The number of workers.</param>
/// <param name="Session">A random name of the process.</param>
/// <param name="JoinsOnly">True if the process must not begin a new restore.</param>
internal sealed record WorkerClaim(int Number, int Count, string Session, bool JoinsOnly = false);

/// <summary>How far one worker of a shared restore has come. Only the process that has joined as that worker changes it.</summary>
internal sealed record WorkerProgress
{
    /// <summary>Null until the worker has joined.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Session { get; init; }

    /// <summary>Grows with each of the worker's reports.</summary>
    public long Sequence { get; init; }

    public RestoreStage Stage { get; init; }

    /// <summary>The first token of the worker's share.</summary>
    public ulong First { get; init; }

    /// <summary>The keys from <see cref="First"/> up to this token, exclusive, have been stored.</summary>
    public ulong Position { get; init; }

    /// <summary>True if the share has keys of an Akka.Persistence journal.</summary>
    public bool HasJournals { get; init; }

    /// <summary>What the interrupted runs of the same restore have stored of this share; null if nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StoredPart[]? EarlierParts { get; init; }

    /// <summary>Returns the first argument on a tie. Of two processes that have joined concurrently, the same one always wins.</summary>
    public static WorkerProgress Later(WorkerProgress one, WorkerProgress other)
    {
        var bySession = string.CompareOrdinal(one.Session, other.Session);
        if (bySession != 0) return bySession > 0 ? one : other;
        return one.Sequence >= other.Sequence ? one : other;
    }
}
