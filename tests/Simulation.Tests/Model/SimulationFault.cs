namespace AkkaKv.Simulation.Tests;

/// <summary>Thrown when a run violates the model.</summary>
internal sealed class SimulationFault : Exception
{
    public SimulationFault(string message)
        : base(message)
    {
    }

    public SimulationFault(string message, Exception inner)
        : base(message, inner)
    {
    }
}
