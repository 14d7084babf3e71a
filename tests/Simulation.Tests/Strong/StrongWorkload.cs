namespace AkkaKv.Simulation.Tests;

/// <summary>What the clients of a <see cref="StrongRun"/> do.</summary>
internal enum StrongWorkload
{
    /// <summary>Reads, writes and deletes, often conditional.</summary>
    Registers,

    /// <summary>Counter increments, with an occasional put of a number or of text.</summary>
    Counters,

    /// <summary>Mostly reads, plus writes of values that expire.</summary>
    Expiries,

    /// <summary>Acquiring, renewing and releasing leases.</summary>
    Leases,
}
