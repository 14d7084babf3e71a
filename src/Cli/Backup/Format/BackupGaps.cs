using System.Text.Json.Serialization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>What a backup, or a part of one, may lack because nodes could not be read.</summary>
internal sealed record BackupGaps
{
    private const int NamedItems = 10;

    public static BackupGaps None { get; } = new() { Nodes = [], Partitions = [], MissingPartitions = [] };

    public static BackupGaps Unconfirmed { get; } = None with { IsUnconfirmed = true };

    /// <summary>The names of the nodes that may hold the only copies of a write, in order.</summary>
    public required IReadOnlyList<string> Nodes { get; init; }

    /// <summary>The partitions that may lack such writes, in order.</summary>
    public required IReadOnlyList<int> Partitions { get; init; }

    /// <summary>Those of them of which no owner was read.</summary>
    public required IReadOnlyList<int> MissingPartitions { get; init; }

    /// <summary>True if strong keys were read without a majority or a snapshot.</summary>
    [JsonPropertyName("unconfirmed")]
    public bool IsUnconfirmed { get; init; }

    /// <inheritdoc cref="LocalScope.OmittedKeys"/>
    public IReadOnlyList<byte[]>? OmittedKeys { get; init; }

    /// <summary>Returns null if the export lacks nothing.</summary>
    public static BackupGaps? Of(ExportGap gap) => gap.IsEmpty && !gap.LacksOwners ? null : new BackupGaps
    {
        Nodes = gap.Nodes,
        Partitions = [gap.Partition],
        MissingPartitions = gap.LacksOwners ? [gap.Partition] : [],
    };

    /// <summary>Returns null if all parts are null.</summary>
    public static BackupGaps? Union(params IEnumerable<BackupGaps?> parts)
    {
        var gaps = parts.OfType<BackupGaps>().ToList();
        return gaps.Count == 0 ? null : new BackupGaps
        {
            Nodes = [.. gaps.SelectMany(gap => gap.Nodes).Distinct().Order(StringComparer.Ordinal)],
            Partitions = [.. gaps.SelectMany(gap => gap.Partitions).Distinct().Order()],
            MissingPartitions = [.. gaps.SelectMany(gap => gap.MissingPartitions).Distinct().Order()],
            IsUnconfirmed = gaps.Exists(gap => gap.IsUnconfirmed),
        };
    }

    /// <summary>What the backup may lack, for <see cref="BackupManifest.PartialReason"/>.</summary>
    /// <param name="partitions">The number of partitions in the ring.</param>
    public string Describe(int partitions)
    {
        List<string> sentences = [$"{(Nodes.Count == 0 ? "some nodes" : Enumerate(Nodes))} could not be read"];
        if (Partitions.Count > 0)
        {
            var extent = $"{Partitions.Count:N0} of {partitions:N0} partitions";
            sentences.Add($"Writes and deletes that no other node has received may be missing, in {extent}");
        }

        if (MissingPartitions.Count > 0)
            sentences.Add($"Any key of these partitions may be missing, as none of their owners was read: {Enumerate(MissingPartitions)}");
        if (IsUnconfirmed) sentences.Add(LocalScope.DescribeUnconfirmed(OmittedKeys));
        return string.Join(". ", sentences);
    }

    private static string Enumerate<T>(IReadOnlyList<T> items) =>
        string.Join(", ", items.Take(NamedItems)) + (items.Count > NamedItems ? $" and {items.Count - NamedItems:N0} more" : "");
}
