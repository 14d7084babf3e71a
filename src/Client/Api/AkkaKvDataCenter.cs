namespace AkkaKv;

/// <summary>Where a client of a cluster with several data centers sends its requests.</summary>
/// <param name="Home">The data center that the client prefers; see <see cref="AkkaKvOptions.DataCenter"/>.</param>
/// <param name="Current">The data center that the client uses.</param>
public sealed record AkkaKvDataCenter(string Home, string Current)
{
    /// <summary>True while the client uses another data center than its home.</summary>
    public bool IsFailedOver => Home != Current;
}
