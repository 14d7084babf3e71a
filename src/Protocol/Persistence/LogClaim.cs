namespace AkkaKv.Protocol;

/// <summary>
/// A claim to the rows of a persistent actor's log, like a ballot in Paxos. A new claim is greater than all that its writer has seen.
/// </summary>
/// <param name="Generation">One more than the highest generation seen.</param>
/// <param name="Writer">Random for each claim, so that no two claims are equal.</param>
internal readonly record struct LogClaim(ulong Generation, Guid Writer) : IComparable<LogClaim>
{
    /// <summary>Less than every other claim.</summary>
    public static LogClaim None => default;

    /// <inheritdoc/>
    public int CompareTo(LogClaim other)
    {
        var byGeneration = Generation.CompareTo(other.Generation);
        return byGeneration != 0
            ? byGeneration
            : Writer.ToByteArray(bigEndian: true).AsSpan().SequenceCompareTo(other.Writer.ToByteArray(bigEndian: true));
    }

    /// <summary>A higher claim wins.</summary>
    public static bool operator >(LogClaim left, LogClaim right) => left.CompareTo(right) > 0;

    /// <inheritdoc cref="op_GreaterThan"/>
    public static bool operator <(LogClaim left, LogClaim right) => left.CompareTo(right) < 0;
}
