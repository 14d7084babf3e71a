using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The cluster's latest restore. It is stored in a reserved key, so that any node and any machine can resume it.</summary>
internal sealed record RestoreState
{
    /// <summary>The epoch of the ring with which the restore began. No two restores of a cluster share one.</summary>
    public required uint Id { get; init; }

    /// <summary>The cluster that the backup was taken from.</summary>
    public required Guid SourceCluster { get; init; }

    public required string BackupId { get; init; }

    /// <summary>Only keys with this prefix are restored.</summary>
    public required byte[] Prefix { get; init; }

    public required bool Overwrite { get; init; }

    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>The random source of <see cref="WriteId"/>.</summary>
    public required Guid Writer { get; init; }

    /// <summary>The keys of all lower tokens are durable.</summary>
    public ulong Position { get; init; }

    public bool IsComplete { get; init; }

    /// <summary>Identifies the restore's write to each strong key, so that a repeated one has no effect.</summary>
    [JsonIgnore]
    public WriteId WriteId => new(Writer, HybridTimestamp.Of(StartedAt.ToUnixTimeMilliseconds()).Value);

    /// <summary>Orders concurrent versions of the state, the latest last.</summary>
    [JsonIgnore]
    public (uint, bool, ulong) Order => (Id, IsComplete, Position);

    /// <summary>True if the request continues this restore, instead of starting another.</summary>
    public bool IsResumedBy(RestoreRequest request) =>
        !IsComplete && SourceCluster == request.Source.ClusterId && BackupId == request.BackupId && Overwrite == request.Overwrite
        && Prefix.AsSpan().SequenceEqual(request.Prefix.AsSpan());

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, RestoreStateJson.Default.RestoreState);

    public static RestoreState Decode(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize(json, RestoreStateJson.Default.RestoreState)!;
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RestoreState))]
internal sealed partial class RestoreStateJson : JsonSerializerContext;
