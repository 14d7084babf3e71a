namespace AkkaKv.Node;

/// <summary>The result of a run.</summary>
/// <param name="Reply">The script's result or error.</param>
/// <param name="IsStopped">True if the script did not end by itself, so its writes must be discarded.</param>
internal readonly record struct ScriptOutcome(RespValue Reply, bool IsStopped = false);
