using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tokens that one run of a restore has stored, from the end of the previous part.</summary>
/// <param name="Id">The run's restore ID.</param>
/// <param name="Position">The end, exclusive.</param>
internal sealed record StoredPart(uint Id, ulong Position)
{
    /// <summary>The keys of older parts are read to confirm them.</summary>
    private const int Limit = 16;

    /// <summary>Adds a run's part, unless the earlier runs have come as far.</summary>
    public static StoredPart[] Append(StoredPart[]? earlier, uint id, ulong position) =>
        position > (earlier is [.., var last] ? last.Position : 0)
            ? [.. (earlier ?? []).TakeLast(Limit - 1), new StoredPart(id, position)]
            : earlier ?? [];
}

/// <summary>The cluster's latest restore. It is stored in a reserved key, so that any node can serve its steps.</summary>
internal sealed record RestoreState
{
    /// <summary>No restore begins if it would leave more than this many unfinished.</summary>
    public const int InterruptedLimit = 32;

    /// <summary>The largest offset between two nodes' clocks at which both accept transactions.</summary>
    private static readonly TimeSpan ClockOffset = TimeSpan.FromSeconds(2);

    public static ReadOnlyMemory<byte> Key { get; } = "\0akkakv/restore"u8.ToArray();

    /// <summary>The epoch of the ring with which the restore began. No two restores of a cluster share one.</summary>
    public required uint Id { get; init; }

    /// <summary>The cluster that the backup was taken from.</summary>
    public required Guid SourceCluster { get; init; }

    public required string BackupId { get; init; }

    /// <summary>Only keys with this prefix are restored.</summary>
    public required byte[] Prefix { get; init; }

    public required bool Overwrite { get; init; }

    public bool SkipExisting { get; init; }

    /// <inheritdoc cref="RestoreRequest.SendsPagesFirst"/>
    public bool SendsPagesFirst { get; init; }

    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>The random source of <see cref="WriteId"/>.</summary>
    public required Guid Writer { get; init; }

    /// <summary>The keys of all lower tokens have been stored, but may have been changed or deleted since.</summary>
    public ulong Position { get; init; }

    /// <summary>The <see cref="Parts"/> of the interrupted restore that this one repeats; null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StoredPart[]? EarlierParts { get; init; }

    /// <summary>What this run and the earlier ones have stored, in token order.</summary>
    [JsonIgnore]
    public StoredPart[] Parts => StoredPart.Append(EarlierParts, Id, Position);

    /// <summary>The progress of each worker (<see cref="SharedRestore"/>); null if one process runs the restore.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public WorkerProgress[]? Workers { get; init; }

    /// <summary>True if a shared restore repeats an interrupted one, which may have stored keys.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRepeat { get; init; }

    /// <summary>True if the restore is complete or aborted.</summary>
    [JsonPropertyName("isComplete")]
    public bool HasEnded { get; init; }

    public bool IsAborted { get; init; }

    /// <summary>Null if the restore has not ended, or if an earlier release has ended it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>When the last of the other restores stopped writing, whatever its prefix; null if none is known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? OthersEndedAt { get; init; }

    /// <summary>Earlier unfinished restores with keys outside this one's prefix, oldest first; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RestoreState[]? Interrupted { get; init; }

    /// <summary>The restores whose keys may be missing, oldest first.</summary>
    [JsonIgnore]
    public IReadOnlyList<RestoreState> Unfinished =>
        HasEnded ? Interrupted ?? [] : [.. Interrupted ?? [], this with { Interrupted = null }];

    /// <summary>Identifies the restore's write to each strong key, so that a repeated one has no effect.</summary>
    [JsonIgnore]
    public WriteId WriteId => new(Writer, HybridTimestamp.Of(StartedAt.ToUnixTimeMilliseconds()).Value);

    /// <summary>Orders concurrent versions of the state, the latest last.</summary>
    [JsonIgnore]
    public (uint, bool, bool, ulong) Order => (Id, HasEnded, IsAborted, Position);

    /// <summary>True if this run has acknowledged the keys of a token.</summary>
    public bool HasStored(ulong token) =>
        token < Position || (Workers is { } workers && Array.Exists(workers, worker => worker.First <= token && token < worker.Position));

    /// <summary>Combines concurrent versions of the state. Returns this one if the other adds nothing.</summary>
    public RestoreState MergedWith(RestoreState other)
    {
        var (later, earlier) = other.Order.CompareTo(Order) > 0 ? (other, this) : (this, other);
        if (later.Id != earlier.Id || later is not { HasEnded: false, Workers: { } workers } || earlier.Workers is null) return later;
        WorkerProgress[] merged = [.. workers.Zip(earlier.Workers, WorkerProgress.Later)];
        return merged.SequenceEqual(workers) ? later : later with { Workers = merged };
    }

    /// <summary>True if the request has the same backup, prefix and overwrite option.</summary>
    public bool Matches(RestoreRequest request) =>
        SourceCluster == request.Source.ClusterId && BackupId == request.BackupId && Overwrite == request.Overwrite
        && Prefix.AsSpan().SequenceEqual(request.Prefix.AsSpan());

    /// <summary>The restores that remain unfinished even after one with this prefix has succeeded; null if there are none.</summary>
    public RestoreState[]? UnfinishedOutside(byte[] prefix) =>
        Unfinished.Where(restore => !restore.Prefix.AsSpan().StartsWith(prefix)).ToArray() is [_, ..] others ? others : null;

    /// <summary>Ends all unfinished restores. The result describes the oldest, because keys may have been missing since it began.</summary>
    public RestoreState Aborted(DateTimeOffset now) =>
        Unfinished[0] with { Id = Id, HasEnded = true, IsAborted = true, EndedAt = now, OthersEndedAt = now };

    /// <summary>This restore as the successor of another, which it stops if that one has not ended.</summary>
    public RestoreState After(RestoreState previous) => this with
    {
        Interrupted = previous.UnfinishedOutside(Prefix),
        OthersEndedAt = previous.HasEnded ? previous.EndedAt ?? previous.StartedAt : StartedAt,
    };

    /// <summary>True if this restore or an earlier one may have written the keys after the transaction.</summary>
    public bool MayHaveUndone(ReplacedWrites writes)
    {
        if (MayOthersHaveUndone(writes)) return true;
        if (!writes.Keys.Any(replaced => replaced.Key.Span.StartsWith(Prefix))) return false;
        return !HasEnded || writes.IsBelowRevisionFloor || writes.CommittedAt - ClockOffset <= (EndedAt ?? StartedAt);
    }

    public bool MayOthersHaveUndone(ReplacedWrites writes) => writes.CommittedAt - ClockOffset <= OthersEndedAt;

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, RestoreStateJson.Default.RestoreState);

    public static RestoreState Decode(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, RestoreStateJson.Default.RestoreState) ?? throw new JsonException("The state is null.");
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RestoreState))]
internal sealed partial class RestoreStateJson : JsonSerializerContext;
