using System.ComponentModel;

namespace AkkaKv.Node;

/// <summary>What a worker of a shared restore has done. The numbers are stored, and are part of the API.</summary>
internal enum RestoreStage
{
    Preparing = 0,

    /// <summary>The worker has verified its share, and has found no conflict in it.</summary>
    Ready = 1,

    AnchorsStored = 2,

    PagesStored = 3,

    KeysStored = 4,
}

[Description("One of several processes that share a restore.")]
internal sealed record RestoreWorkerBody
{
    /// <summary>Concurrent reports become siblings, so this must stay below their limit.</summary>
    public const int Limit = 64;

    [Description("From 1 to count.")]
    public int Number { get; set; }

    [Description("The number of workers, up to 64.")]
    public int Count { get; set; }

    [Description("A random name of the process: up to 64 letters, digits and hyphens.")]
    public string Session { get; set; } = "";

    [Description("Fails instead of beginning a new restore if the worker cannot join the running one.")]
    public bool JoinsOnly { get; set; }
}

[Description("The progress of one worker of a shared restore.")]
internal sealed record RestoreWorkerInfo
{
    [Description("From 1 to the number of workers.")]
    public int Number { get; set; }

    [Description("The name with which the worker has joined. Absent if it has not.")]
    public string? Session { get; set; }

    [Description("Grows with each of the worker's reports.")]
    public long Sequence { get; set; }

    [Description("0: preparing. 1: ready. 2, 3 and 4: the anchors, the pages and the other keys of its share are stored.")]
    public int Stage { get; set; }

    [Description("The first token of its share, as 16 hexadecimal digits.")]
    public string First { get; set; } = "";

    [Description("The token below which the share's keys have been stored, as 16 hexadecimal digits.")]
    public string Position { get; set; } = "";

    [Description("Whether the share has keys of an Akka.Persistence journal.")]
    public bool HasJournals { get; set; }
}
