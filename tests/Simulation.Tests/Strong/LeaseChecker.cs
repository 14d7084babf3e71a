using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Whether the history of a lease keeps its two promises: nobody has it while another holder believes that he has it, and tokens only rise.
/// </summary>
internal static class LeaseChecker
{
    /// <summary>A holder's clock may run so much slower than it should, in percent.</summary>
    private const int SlowestClock = 1;

    /// <summary>One grant, as its holder sees it.</summary>
    private readonly record struct Hold(Guid Holder, long Token, long Asked, long From, long Until);

    /// <summary>What is wrong with a history; null if nothing is.</summary>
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

    /// <summary>A holder counts from when it first asked, and believes nothing any more once it has begun to release the lease.</summary>
    private static Hold HoldOf(RegisterOperation operation, IReadOnlyCollection<RegisterOperation> history)
    {
        var request = (Acquire)operation.Request;
        var until = operation.Invoked + ((long)request.Duration.TotalMicroseconds * (100 + SlowestClock) / 100);
        var released = history.Where(other => other.Request is Release release && release.Holder == request.Holder).Select(other => other.Invoked);
        return new Hold(request.Holder, ((Acquired)operation.Reply!).FencingToken, operation.Invoked, operation.Answered, released.Append(until).Min());
    }
}
