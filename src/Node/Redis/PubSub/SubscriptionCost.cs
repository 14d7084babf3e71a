using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What subscriptions cost a node.</summary>
/// <param name="Bytes">Their memory.</param>
/// <param name="Steps">An upper bound for the steps that <see cref="Glob"/> needs to match one channel against them.</param>
internal readonly record struct SubscriptionCost(long Bytes, long Steps)
{
    private const int OverheadBytes = 256;
    private const int OverheadSteps = 16;

    public static SubscriptionCost operator +(SubscriptionCost left, SubscriptionCost right) =>
        new(left.Bytes + right.Bytes, left.Steps + right.Steps);

    public static SubscriptionCost operator -(SubscriptionCost left, SubscriptionCost right) =>
        new(left.Bytes - right.Bytes, left.Steps - right.Steps);

    public static SubscriptionCost Of(SubscriptionKind kind, ReadOnlySpan<byte> name)
    {
        if (kind != SubscriptionKind.Pattern) return new(name.Length + OverheadBytes, 0);
        // Only the part from the first star on is retried, at most once for each byte of the channel. A final star matches at once.
        var retried = name.IndexOf((byte)'*') is >= 0 and var star && star < name.Length - 1 ? name.Length - star : 0;
        return new(name.Length + OverheadBytes, OverheadSteps + name.Length + ((long)retried * SubscriptionTable.MaximumNameBytes));
    }
}
