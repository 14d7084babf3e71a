namespace AkkaKv.Protocol;

/// <summary>Finds a client's home: the data center that an option names, or else that of its first configured address.</summary>
/// <remarks>
/// The order of the addresses decides, not their speed, so that all instances of an application see each other's writes. A later address
/// counts until an earlier one has responded.
/// </remarks>
internal sealed class HomeDataCenter(string? named, IReadOnlyList<NodeLink> configured)
{
    /// <summary>The number of leading addresses that can still change <see cref="Name"/>.</summary>
    private int _undecided = named is null ? configured.Count : 0;

    public string? Name { get; private set; } = named;

    /// <summary>True if an address that can change <see cref="Name"/> has neither responded nor failed.</summary>
    public bool IsAwaitingResponse => configured.Take(_undecided).Any(link => link is { IsOpen: false, Error: null });

    /// <param name="fallback">The home if no address names one, as in a cluster with a single data center.</param>
    public void Update(string? fallback)
    {
        Name ??= fallback;
        for (var index = 0; index < _undecided; index++)
        {
            if (configured[index].DataCenter is not { } name) continue;
            Name = name;
            _undecided = index;
        }
    }
}
