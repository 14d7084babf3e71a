using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tests a sequence of ascending tokens against disjoint ranges in ascending order.</summary>
internal sealed class RangeCursor(ImmutableArray<TokenRange> ranges)
{
    private int _next;

    /// <param name="token">At least the token of the previous call.</param>
    public bool Contains(Token token)
    {
        while (_next < ranges.Length && ranges[_next].Last < token) _next++;
        return _next < ranges.Length && ranges[_next].First <= token;
    }
}
