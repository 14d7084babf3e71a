using System.Globalization;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>How a key is changed, and so how much its value reveals.</summary>
internal enum MergeableWorkload
{
    /// <summary>Each addition is its own power of 4, so each digit of the counter tells how often one addition counts.</summary>
    DistinctAmounts,

    /// <summary>Each addition is 1.</summary>
    EqualAmounts,

    /// <summary>Each addition has its own member.</summary>
    DistinctMembers,

    /// <summary>A few members are added and removed repeatedly.</summary>
    SharedMembers,

    /// <summary>A few fields are put and removed repeatedly. Each put stores its own number.</summary>
    SharedFields,
}

/// <summary>The history of a counter, set or map: the changes that clients have sent, and the values that they have received.</summary>
internal sealed class MergeableKey(string name, MergeableWorkload workload, ConflictPolicy policy)
{
    public const int Base = 4;

    /// <summary>The digits that fit into a counter. Further updates add 0.</summary>
    private const int Digits = 31;

    private static readonly string[] SharedNames = ["a", "b", "c"];

    private int _digits;

    public string Name => name;

    public MergeableWorkload Workload => workload;

    /// <summary>The weakest policy that the key ever has.</summary>
    public ConflictPolicy Policy => policy;

    public bool IsAlwaysStrong => policy == ConflictPolicy.Strong;

    /// <summary>Its current rule.</summary>
    public bool IsStrong { get; set; } = policy == ConflictPolicy.Strong;

    /// <summary>The index of the first view under the current rule. A context is valid only under the rule that issued it.</summary>
    public int FirstViewOfRule { get; set; }

    /// <summary>The TTL that each update sets again; null for none.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>When deletes ran at a replica that lacked part of their context, in virtual microseconds.</summary>
    public List<long> DeletedAheadAt { get; } = [];

    public bool IsCounter => workload is MergeableWorkload.DistinctAmounts or MergeableWorkload.EqualAmounts;

    public List<MergeableChange> Changes { get; } = [];

    public List<MergeableView> Views { get; } = [];

    public int CheckedViews { get; set; }

    /// <summary>When purges pruned the key's version vector, in virtual microseconds.</summary>
    public List<long> PrunedAt { get; } = [];

    public string NewName(Chance chance) =>
        workload == MergeableWorkload.DistinctMembers ? $"m{Changes.Count + 1}" : chance.OneOf(SharedNames);

    /// <summary>Usually a name that was added recently.</summary>
    public string NameToRemove(Chance chance) =>
        chance.OneOf([.. Changes.Select(change => change.Added).OfType<string>().TakeLast(6).DefaultIfEmpty(SharedNames[0])]);

    /// <summary>Creates the request of the next change.</summary>
    public MergeableUpdate NewUpdate(string? added, string? removed) => workload switch
    {
        MergeableWorkload.DistinctAmounts => new UpdateCounter(name, _digits < Digits ? 1L << (2 * _digits++) : 0),
        MergeableWorkload.EqualAmounts => new UpdateCounter(name, 1),
        MergeableWorkload.SharedFields => new UpdateMap(name)
        {
            Put = added is null ? [] : [new MapField(added, $"{Changes.Count + 1}")],
            Remove = removed is null ? [] : [removed],
        },
        _ => new UpdateSet(name) { Add = added is null ? [] : [added], Remove = removed is null ? [] : [removed] },
    };

    /// <summary>Parses the value in a response; null if the response has none.</summary>
    public MergeableView? ViewOf(ClientReply reply, long beganAt, long now)
    {
        if (reply is Found { Versions.Length: not 1 }) throw new SimulationFault($"A read of {name} has siblings: {Trace.Short(reply)}.");
        return reply switch
        {
            Found found => Parse(found.Versions[0].Value, found.Context, beganAt, now),

            // The key has been deleted or has expired since the first attempt.
            Updated { Value.IsEmpty: true } => null,
            Updated updated => Parse(updated.Value, updated.Context, beganAt, now),
            NotFound none => new MergeableView { Json = "", Context = none.Context, BeganAt = beganAt, ReceivedAt = now },
            _ => null,
        };
    }

    public override string ToString() => $"{name} ({workload})";

    private MergeableView Parse(ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> context, long beganAt, long now)
    {
        var json = Encoding.UTF8.GetString(value.Span);
        var view = new MergeableView { Json = json, Context = context, BeganAt = beganAt, ReceivedAt = now };
        if (IsCounter) return view with { Number = long.Parse(json, CultureInfo.InvariantCulture) };

        using var document = JsonDocument.Parse(value);
        return view with
        {
            Names = workload == MergeableWorkload.SharedFields
                ? document.RootElement.EnumerateObject().ToDictionary(field => field.Name, field => field.Value.GetInt32())
                : document.RootElement.EnumerateArray().ToDictionary(member => member.GetString()!, _ => 0),
        };
    }
}
