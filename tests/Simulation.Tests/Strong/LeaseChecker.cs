using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Checks a lease's history for its two guarantees: no two holders believe that they hold it at the same time, and fencing tokens only
/// increase.
/// </summary>
internal static class LeaseChecker
{
    /// <summary>How much slower a holder's clock may run, in percent.</summary>
    private const int SlowestClock = 1;

    /// <summary>One grant, as its holder sees it.</summary>
    private readonly record struct Hold(Guid Holder, long Token, long Asked, long From, long Until);

    /// <summary>Describes a violation in the history; null if there is none.</summary>
    public static string? Validate(IReadOnlyCollection<RegisterOperation> history)
    {
        var holds = history.Where(operation => operation.Reply is Acquired).Select(operation => HoldOf(operation, history)).ToList();
        foreach (var one in holds)
        {
            foreach (var other in holds.Where(other => other.Holder != one.Holder))
            {
                if (one.Token == other.Token) return $"has the token {one.Token} for two holders";
                if (one.From < other.Asked && one.Token > other.Token) return $"has the token {other.Token} after {one.Token}";
                if (Math.Max(one.From, other.From) < Math.Min(one.Until, other.Until)) return $"has two holders, with the tokens {one.Token} and {other.Token}";
            }
        }

        return null;
    }

    /// <summary>A holder counts from its first request, and stops relying on the lease once it starts to release it.</summary>
    private static Hold HoldOf(RegisterOperation operation, IReadOnlyCollection<RegisterOperation> history)
    {
        var request = (Acquire)operation.Request;
        var until = operation.Invoked + ((long)request.Duration.TotalMicroseconds * (100 + SlowestClock) / 100);
        var released = history.Where(other => other.Request is Release release && release.Holder == request.Holder).Select(other => other.Invoked);
        return new Hold(request.Holder, ((Acquired)operation.Reply!).FencingToken, operation.Invoked, operation.Answered, released.Append(until).Min());
    }
}
