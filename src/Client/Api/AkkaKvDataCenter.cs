namespace AkkaKv;

/// <summary>Where a client of a cluster with several data centers sends its requests.</summary>
/// <param name="Home">The data center that the client prefers; see <see cref="AkkaKvOptions.DataCenter"/>.</param>
/// <param name="Current">The data center that the client uses.</param>
public sealed record AkkaKvDataCenter(string Home, string Current)
{
    /// <summary>True while the client uses another data center than its home.</summary>
    public bool IsFailedOver => Home != Current;

    /// <summary>Why a client that has failed over has not returned yet, for display; null at home. Equality ignores it.</summary>
    public string? StayReason { get; init; }

    /// <summary>True if both have the same <see cref="Home"/> and <see cref="Current"/>.</summary>
    public bool Equals(AkkaKvDataCenter? other) => other is not null && Home == other.Home && Current == other.Current;

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Home, Current);
}
