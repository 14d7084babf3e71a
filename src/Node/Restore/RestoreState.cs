using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The cluster's latest restore. It is stored in a reserved key, so that any node can serve its steps.</summary>
internal sealed record RestoreState
{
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

    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>The random source of <see cref="WriteId"/>.</summary>
    public required Guid Writer { get; init; }

    /// <summary>The keys of all lower tokens have been stored. This only shows the progress: they may have been deleted since.</summary>
    public ulong Position { get; init; }

    /// <summary>True if the restore is complete or aborted. Earlier releases therefore do not resume an aborted restore.</summary>
    [JsonPropertyName("isComplete")]
    public bool HasEnded { get; init; }

    public bool IsAborted { get; init; }

    /// <summary>Identifies the restore's write to each strong key, so that a repeated one has no effect.</summary>
    [JsonIgnore]
    public WriteId WriteId => new(Writer, HybridTimestamp.Of(StartedAt.ToUnixTimeMilliseconds()).Value);

    /// <summary>Orders concurrent versions of the state, the latest last.</summary>
    [JsonIgnore]
    public (uint, bool, bool, ulong) Order => (Id, HasEnded, IsAborted, Position);

    /// <summary>True if the request has the same backup, prefix and overwrite option.</summary>
    public bool Matches(RestoreRequest request) =>
        SourceCluster == request.Source.ClusterId && BackupId == request.BackupId && Overwrite == request.Overwrite
        && Prefix.AsSpan().SequenceEqual(request.Prefix.AsSpan());

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, RestoreStateJson.Default.RestoreState);

    public static RestoreState Decode(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, RestoreStateJson.Default.RestoreState) ?? throw new JsonException("The state is null.");
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RestoreState))]
internal sealed partial class RestoreStateJson : JsonSerializerContext;
