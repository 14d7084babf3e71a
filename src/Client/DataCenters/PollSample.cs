namespace AkkaKv.Protocol;

/// <summary>Chooses the links that a client polls for the state of their data centers, so that its traffic is bounded.</summary>
/// <remarks>
/// In a small cluster, these are all links. In a large one, they are a few open lanes to each data center, which differ among clients. Each
/// node that reports that it cannot serve adds two more. A data center therefore counts as unavailable only if all of its nodes say so.
/// </remarks>
internal sealed class PollSample
{
    private const int LanesPerDataCenter = 3;

    private readonly List<NodeLink> _links = [];

    /// <summary>How many more lanes each data center needs. Only used during <see cref="Refresh"/>.</summary>
    private readonly Dictionary<string, int> _missing = [];
    private NodeLink[] _candidates = [];

    public IReadOnlyList<NodeLink> Links => _links;

    /// <summary>Sets all links of the client.</summary>
    public void Use(NodeLink[] links)
    {
        // Sessions are random, and last as long as their connections.
        _candidates = [.. links.OrderBy(link => link is LaneLink { MayIdle: true } lane ? lane.Session : 0)];
        Refresh();
    }

    /// <summary>Replaces the lanes that have closed, or whose nodes cannot serve.</summary>
    public void Refresh()
    {
        _links.Clear();
        _missing.Clear();
        foreach (var link in _candidates)
        {
            if (link is not LaneLink { MayIdle: true, DataCenter: { } dataCenter })
            {
                _links.Add(link);
                continue;
            }

            var missing = _missing.GetValueOrDefault(dataCenter, LanesPerDataCenter);
            if (!link.IsOpen || missing == 0) continue;
            _links.Add(link);
            _missing[dataCenter] = link.Poll.IsServing ? missing - 1 : missing + 1;
        }
    }
}
