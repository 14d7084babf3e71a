using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("The state of the selected repair jobs.")]
internal sealed record RepairResponse
{
    [Description("The number of partitions in the ring.")]
    public int Partitions { get; set; }

    public int Running { get; set; }

    public int Paused { get; set; }

    [Description("Jobs that did not respond in time.")]
    public int Unreachable { get; set; }

    public IReadOnlyList<RepairJobInfo> Jobs { get; set; } = [];
}

[Description("The repair job of one partition.")]
internal sealed record RepairJobInfo
{
    public int Partition { get; set; }

    [Description("idle, comparing, purging, paused or unreachable.")]
    public string State { get; set; } = "";

    public string? WaitingFor { get; set; }

    [Description("True if a round was requested and has not started yet.")]
    public bool? Requested { get; set; }

    [Description("The round in progress.")]
    public RepairRoundInfo? Round { get; set; }

    public int? Pass { get; set; }

    [Description("The pairs of replicas that the current pass still has to compare.")]
    public IReadOnlyList<string>? Left { get; set; }

    [Description("The pairs of replicas to compare because their hints overflowed.")]
    public IReadOnlyList<string>? HintedRanges { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? LastFullRoundAt { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? LastEqualRoundAt { get; set; }

    [Description("The purge in progress.")]
    public PurgeInfo? Purge { get; set; }

    public PurgeInfo? LastPurge { get; set; }

    [Description("The last 20 rounds, oldest first.")]
    public IReadOnlyList<RepairRoundInfo>? History { get; set; }
}

[Description("One round of a repair job.")]
internal sealed record RepairRoundInfo
{
    public long Number { get; set; }

    [Description("full or hinted-range.")]
    public string Kind { get; set; } = "";

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset StartedAt { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? EndedAt { get; set; }

    [Description("equal (the last pass found no difference), mended (continuing writes prevented that) or failed (the owners changed).")]
    public string? Outcome { get; set; }

    public long Exchanges { get; set; }

    public long Differences { get; set; }

    public long Bytes { get; set; }
}

[Description("One purge of tombstones and expired records.")]
internal sealed record PurgeInfo
{
    public ulong Number { get; set; }

    [Description(
        "The current step: survey (look for tombstones), raise (advance the purge number on all members), remove (delete the "
        + "tombstones) or close. Absent once the purge has ended.")]
    public string? Step { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset StartedAt { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? EndedAt { get; set; }

    public long Removed { get; set; }

    [Description("Why some or all records could not be removed.")]
    public string? BlockedBy { get; set; }
}
