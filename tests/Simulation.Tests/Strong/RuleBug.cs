namespace AkkaKv.Simulation.Tests;

/// <summary>Bugs in how keys become strong, planted to prove that <see cref="RuleHistory"/> finds them.</summary>
internal enum RuleBug
{
    None,

    /// <summary>Keys become strong in one step, without waiting for majorities, hints and comparisons.</summary>
    StrongAtOnce,

    /// <summary>A retry gets a new write ID, so the key cannot recognize it.</summary>
    RetryGetsNewId,
}
