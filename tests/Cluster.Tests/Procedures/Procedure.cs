namespace AkkaKv.Cluster.Tests;

/// <summary>The steps that an operator takes, as the manual describes them.</summary>
internal abstract class Procedure
{
    /// <summary>The initial size of the cluster.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The applications are running and have written data when this begins. Afterward they must have every acknowledged step, unless the
    /// procedure calls <see cref="Scenario.Expect"/>.
    /// </summary>
    public abstract Task RunAsync(Scenario scenario);
}

/// <summary>What a procedure did to an application's data.</summary>
internal enum ProcedureEffect
{
    Kept,
    Deleted,

    /// <summary>The same cluster has an earlier state.</summary>
    RolledBack,

    /// <summary>Another cluster has the data.</summary>
    Copied,
}

/// <summary>The number of steps that each item of an application may contain. Both bounds are inclusive.</summary>
internal readonly record struct StepRange(long Minimum, long Maximum);
