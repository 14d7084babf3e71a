using System.Collections.Immutable;
using System.Runtime.InteropServices;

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
/// and Gong (1993), with Lowe's memoization, on all keys as one object. It first tries the orders with the fewest unanswered requests.
/// </summary>
internal sealed class SerialHistory(int keys)
{
    private const int StateLimit = 5_000_000;

    private readonly List<ObservedCall> _calls = [];

    public void Add(ObservedCall call) => _calls.Add(call);

    public bool IsStrictlySerializable()
    {
        ImmutableArray<ObservedCall> calls = [.. _calls.OrderBy(call => call.Returned ?? long.MaxValue)];
        Assert.InRange(calls.Length, 0, 128);
        int[] previous = [.. calls.Select(call => call.Previous is null ? -1 : calls.IndexOf(call.Previous, 0, ReferenceEqualityComparer.Instance))];
        var answered = calls.Count(call => call.Returned is not null);
        var visited = new Dictionary<(UInt128, string), List<UInt128>>();
        var frontier = new PriorityQueue<(UInt128 Done, long[] Values), (int Unanswered, int Remaining)>([((0, new long[keys]), (0, answered))]);
        while (frontier.TryDequeue(out var state, out var cost))
        {
            if (cost.Remaining == 0) return true;
            var latest = calls[(int)UInt128.TrailingZeroCount(~state.Done)].Returned;
            for (var i = 0; i < calls.Length; i++)
            {
                if (Has(state.Done, i) || calls[i].Invoked > latest || (previous[i] >= 0 && !Has(state.Done, previous[i]))) continue;
                var (done, values) = (state.Done | (UInt128.One << i), state.Values.ToArray());
                if (!calls[i].Replay(values) || (i >= answered && values.SequenceEqual(state.Values)) || !TryVisit(done, values)) continue;
                frontier.Enqueue((done, values), i < answered ? (cost.Unanswered, cost.Remaining - 1) : (cost.Unanswered + 1, cost.Remaining));
            }
        }

        return false;

        static bool Has(UInt128 set, int index) => ((set >> index) & 1) != 0;

        // An unanswered request need not happen, so a state that has used a subset of them can do whatever this one can.
        bool TryVisit(UInt128 done, long[] values)
        {
            var key = (done & (UInt128.MaxValue >> (128 - answered)), string.Join(' ', values));
            var sets = CollectionsMarshal.GetValueRefOrAddDefault(visited, key, out _) ??= [];
            if (sets.Exists(earlier => (earlier & ~done) == 0)) return false;
            sets.Add(done);
            return visited.Count <= StateLimit ? true : throw new InvalidOperationException($"The history has too many orders to check:\n{this}");
        }
    }

    public override string ToString() =>
        string.Join('\n', _calls.OrderBy(call => call.Invoked).Select(call => $"{call.Invoked,10} {call.Returned,10} {call.Text}"));
}
