namespace AkkaKv.Simulation.Tests;

/// <summary>The kinds of request that clients send. Every written number is a bit that no other request uses.</summary>
internal enum CallKind
{
    Get,
    Put,
    PutExpiring,
    Delete,
    Add,

    /// <summary>Lists all keys. Checked only in workloads that never clear a bit.</summary>
    List,
    ReadTwo,
    PutTwo,
    AddTwo,

    /// <summary>Reads one key and writes another, which exposes write skew.</summary>
    ReadAndPut,

    /// <summary>If one key exists, deletes it and writes another.</summary>
    Move,

    /// <summary>Reads two keys, possibly with a reservation, and then writes them if their versions are unchanged.</summary>
    CompareAndSet,

    /// <summary>Writes two keys without reading them or leaving a receipt, as <c>MSET</c> does.</summary>
    BlindPutTwo,

    /// <summary>Swaps the value of an undeclared key, which another key's value selects, as a script can.</summary>
    Follow,

    /// <summary>Sends Redis commands on one connection without waiting for their replies.</summary>
    Pipeline,

    /// <summary>Reads all keys with Redis commands.</summary>
    ReadAll,
}

/// <summary>What a run does. Narrow workloads reach rare interleavings much sooner than the mixed one.</summary>
internal sealed record TransactionWorkload(string Name, params CallKind[] Calls)
{
    public static IReadOnlyList<TransactionWorkload> All { get; } =
    [
        new("mixed", [.. Enum.GetValues<CallKind>().Except([CallKind.List, CallKind.Add, CallKind.AddTwo, CallKind.Pipeline, CallKind.ReadAll])]) { IsBusy = true },
        new("skew", CallKind.Get, CallKind.ReadAndPut, CallKind.ReadAndPut, CallKind.Follow),
        new("flip", CallKind.Put, CallKind.Delete, CallKind.ReadTwo) { Keys = 2, CallsPerClient = 14 },
        new("overwrite", CallKind.Get, CallKind.Put, CallKind.BlindPutTwo, CallKind.ReadTwo),
        new("expiry", CallKind.PutExpiring, CallKind.Get, CallKind.PutTwo, CallKind.ReadTwo),
        new("conditions", CallKind.Put, CallKind.Move, CallKind.Move, CallKind.CompareAndSet),
        new("counters", CallKind.Add, CallKind.AddTwo, CallKind.AddTwo, CallKind.Get, CallKind.List) { BacksUp = true },
        new("backup", CallKind.PutTwo, CallKind.Move, CallKind.ReadAndPut, CallKind.BlindPutTwo) { BacksUp = true },
        new("rule", CallKind.AddTwo, CallKind.AddTwo, CallKind.ReadTwo) { ChangesRule = true },
        new("pipelines", CallKind.Pipeline, CallKind.Pipeline, CallKind.ReadTwo) { CallsPerClient = 3, IsBusy = true },
        new("snapshots", CallKind.Put, CallKind.Put, CallKind.Delete, CallKind.BlindPutTwo, CallKind.ReadAll, CallKind.ReadAll, CallKind.Get)
        {
            CallsPerClient = 10,
        },
        new("chains", CallKind.AddTwo, CallKind.ReadAndPut, CallKind.Move, CallKind.Move, CallKind.Follow, CallKind.Put, CallKind.Get)
        {
            PrefersOneNode = true,
        },
    ];

    public static TransactionWorkload Collections { get; } = new("collections", CallKind.Pipeline) { CallsPerClient = 4, BacksUp = true, HasCollections = true };

    public static TransactionWorkload Outages { get; } = All.Single(one => one.Name == "backup") with { Name = "outages", LosesMarker = true };

    /// <summary>The workloads with backups and pipelines in turn, while members are replaced.</summary>
    public static TransactionWorkload Healing(int seed)
    {
        string[] names = ["backup", "counters", "pipelines", "backup", "counters", "collections"];
        return All.Append(Collections).Single(one => one.Name == names[seed % names.Length]) with { ReplacesMembers = true, CallsPerClient = 3 };
    }

    /// <summary>Alternates between collections and the other workloads, with limits that make most transactions large.</summary>
    public static TransactionWorkload Large(int seed) => (seed % 2 == 0 ? Collections : All[seed / 2 % All.Count]) with { HasTinyLimits = true };

    /// <summary>True to stage transactions in slices, and to use all types of collection and the formats of the current version.</summary>
    public bool HasTinyLimits { get; init; }

    public int Keys { get; init; } = 3;

    public int CallsPerClient { get; init; } = 5;

    /// <summary>True if nodes gather unrelated transactions into batches, as they do under load.</summary>
    public bool IsBusy { get; init; }

    /// <summary>True if most requests go to one node, so that its batches queue behind each other and are chained.</summary>
    public bool PrefersOneNode { get; init; }

    /// <summary>True if the keys hold collections instead of numbers.</summary>
    public bool HasCollections { get; init; }

    /// <summary>True for a larger cluster, in which one node finds that the marker of backups lacks a majority.</summary>
    public bool LosesMarker { get; init; }

    /// <summary>True for 5 to 15 nodes with automatic replacement. The run ends with an <see cref="AvailabilityCheck"/>.</summary>
    public bool ReplacesMembers { get; init; }

    public bool BacksUp { get; init; }

    /// <summary>True to make the keys ordinary during the run.</summary>
    public bool ChangesRule { get; init; }
}
