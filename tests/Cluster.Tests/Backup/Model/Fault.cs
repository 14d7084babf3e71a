namespace AkkaKv.Cli.Tests;

/// <summary>Fails one of a command's operations on the target, or one of its requests. Thread-safe.</summary>
/// <param name="at">The number of operations that succeed first.</param>
/// <param name="isKill">True if all later operations fail too, as if the process had been killed.</param>
/// <param name="takesEffect">True if the operation is performed before it fails.</param>
internal sealed class Fault(int at, bool isKill = true, bool takesEffect = false)
{
    private int _operations;

    public static Fault None => new(int.MaxValue);

    /// <summary>Decides the fate of the next operation.</summary>
    public (bool Runs, bool Fails) Next() => (Interlocked.Increment(ref _operations) - 1) switch
    {
        var number when number == at => (takesEffect, true),
        var number when number > at && isKill => (false, true),
        _ => (true, false),
    };

    public override string ToString() =>
        at == int.MaxValue ? "none" : $"{(isKill ? "kill" : "error")} {(takesEffect ? "after" : "before")} operation {at}";
}
