namespace AkkaKv.Benchmarks;

/// <summary>One measured command, script or transaction.</summary>
/// <param name="Name">The row label.</param>
/// <param name="Commands">The commands, which are sent together.</param>
/// <param name="IsCorrect">Checks the last reply and the stored data after the server has accepted the request.</param>
/// <param name="IsUnchanged">Checks the stored data after the server has refused the request.</param>
internal sealed record LimitRequest(string Name, string[][] Commands, Func<BulkReply, bool> IsCorrect, Func<bool> IsUnchanged);
