namespace AkkaKv.Simulation.Tests;

/// <summary>A run with strong keys, as <see cref="StrongMoves"/> needs it.</summary>
internal interface IStrongRun
{
    Simulation Simulation { get; }

    /// <summary>The node's settler.</summary>
    IRegisterSettler SettlerOf(SimNode node);

    /// <summary>Records that an event occurred, so that a test can check that the seeds cover it.</summary>
    void Cover(string what);
}
