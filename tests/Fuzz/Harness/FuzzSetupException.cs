namespace AkkaKv.Fuzz;

/// <summary>The fuzzer cannot run. This is not a finding.</summary>
internal sealed class FuzzSetupException(string message) : Exception(message);
