using System.Collections.Immutable;

namespace AkkaKv.Simulation.Tests;

/// <summary>One request, as its client saw it.</summary>
/// <param name="Text">Describes the request and its response.</param>
/// <param name="Invoked">When it was first sent.</param>
/// <param name="Returned">When its response arrived; null if it may take effect at any later time, or never.</param>
/// <param name="Replay">Applies it to the keys' values, where 0 is a missing key. False if the response would have been different.</param>
internal sealed record ObservedCall(string Text, long Invoked, long? Returned, Func<long[], bool> Replay)
{
    /// <summary>An answered request that must come first although the two overlap, because it is earlier in the same pipeline.</summary>
    public ObservedCall? Previous { get; init; }
}

/// <summary>
/// Checks strict serializability: some order of the requests must respect real time and explain every response. The search is that of Wing
/// and Gong (1993), with Lowe's memoization, on all keys as one object.
/// </summary>
internal sealed class SerialHistory(int keys)
{
    private const int StateLimit = 200_000;

    private readonly List<ObservedCall> _calls = [];

    public void Add(ObservedCall call) => _calls.Add(call);

    public bool IsStrictlySerializable()
    {
        ImmutableArray<ObservedCall> calls = [.. _calls.OrderBy(call => call.Returned ?? long.MaxValue)];
        Assert.InRange(calls.Length, 0, 128);
        int[] previous = [.. calls.Select(call => call.Previous is null ? -1 : calls.IndexOf(call.Previous, 0, ReferenceEqualityComparer.Instance))];
        var visited = new HashSet<(UInt128, string)>();
        return Search(0, new long[keys]);

        bool Search(UInt128 done, long[] values)
        {
            var first = (int)UInt128.TrailingZeroCount(~done);
            if (first == calls.Length || calls[first].Returned is not { } latest) return true;
            if (!visited.Add((done, string.Join(' ', values)))) return false;
            if (visited.Count > StateLimit) throw new InvalidOperationException($"The history has too many orders to check:\n{this}");
            for (var i = first; i < calls.Length; i++)
            {
                if (((done >> i) & 1) != 0 || calls[i].Invoked > latest || (previous[i] >= 0 && ((done >> previous[i]) & 1) == 0)) continue;
                long[] next = [.. values];
                if (!calls[i].Replay(next) || (calls[i].Returned is null && next.SequenceEqual(values))) continue;
                if (Search(done | (UInt128.One << i), next)) return true;
            }

            return false;
        }
    }

    public override string ToString() =>
        string.Join('\n', _calls.OrderBy(call => call.Invoked).Select(call => $"{call.Invoked,10} {call.Returned,10} {call.Text}"));
}
