namespace AkkaKv.Benchmarks;

/// <summary>One request of the open loop.</summary>
/// <param name="DueAt">When it was to be sent, by <see cref="MonotonicClock"/>, which all processes share.</param>
/// <param name="IsWrite">True for a put.</param>
/// <param name="LateMilliseconds">How much later the generator sent it.</param>
/// <param name="Milliseconds">The time from <paramref name="DueAt"/> to the response.</param>
/// <param name="Failure">The kind of failure; null on success.</param>
internal readonly record struct LatencySample(long DueAt, bool IsWrite, float LateMilliseconds, float Milliseconds, string? Failure);
