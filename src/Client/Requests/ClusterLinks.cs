namespace AkkaKv.Protocol;

/// <summary>A client's links to the cluster: opens and closes them, keeps the ring current, and chooses the link for a request.</summary>
/// <remarks>
/// <para>The configured HTTP endpoints define which cluster the client uses (<see cref="ClusterChoice"/>), and can carry every request.
/// Lanes to the owners are an optimization. They connect in the background, and carry requests only after the node has named the same
/// cluster ID: behind a port forward, an advertised address such as 127.0.0.1 may belong to another cluster.</para>
/// <para>A client that connects through Akka has no endpoints; its contacts are lanes.</para>
/// <para>For the same reason, the first hello of a lane contains no password. The client logs in with a second hello, once the node has
/// named the cluster ID of an endpoint or a contact.</para>
/// <para>Single-threaded, without I/O. All times are monotonic milliseconds.</para>
/// </remarks>
internal sealed class ClusterLinks
{
    private const int RingQueryMilliseconds = 1000;

    /// <summary>How long a watch waits for a lane that is about to open.</summary>
    private const int LaneWaitMilliseconds = 500;

    /// <summary>How often the addresses are refreshed when no lane can be reached at all.</summary>
    private const int HttpRingRefreshMilliseconds = 30_000;

    private const long IdleDownloadBytesPerSecond = 500;

    /// <summary>Request numbers count up from 1, so they never reach this one.</summary>
    public const ulong RingQueryNumber = ulong.MaxValue;

    /// <summary>How often the client asks for the lane ports of owners that it cannot reach.</summary>
    private static readonly Backoff RefreshBackoff = new(RingQueryMilliseconds, 8000);

    private readonly ClientSettings _settings;
    private readonly IClientPort _port;
    private readonly Random _random;
    private readonly Action<NodeLink, IReadOnlyList<ulong>> _closed;
    private readonly HttpLink[] _endpoints;
    private readonly string[] _contacts;
    private readonly ClusterChoice _cluster;
    private readonly Dictionary<string, LaneLink> _lanes = new(StringComparer.OrdinalIgnoreCase);
    private ClientOwners? _owners;
    private HashSet<LaneLink> _ownerLinks = [];
    private bool _allowsDirectConnections = true;
    private long _ringQueriedAt = long.MinValue / 2;
    private bool _isRingQueryPending;

    /// <summary>How often the addresses have been refreshed since a lane last closed, or since the ring changed.</summary>
    private int _refreshes;

    /// <summary>Before this time, an idle client does not download another ring.</summary>
    private long _idleDownloadAt;
    private long? _disconnectedAt;

    /// <param name="contacts">HTTP URLs, or host:port for <see cref="IClientPort.Hello"/>.</param>
    /// <param name="settings">Timeouts and limits.</param>
    /// <param name="port">Performs the I/O.</param>
    /// <param name="random">Generates session numbers, and chooses the nodes to ask for addresses.</param>
    /// <param name="closed">Called when a link has closed, with the numbers of the requests that it has dropped unsent.</param>
    /// <param name="hasWritesInFlight">See <see cref="Failback"/>.</param>
    public ClusterLinks(
        IReadOnlyList<string> contacts, ClientSettings settings, IClientPort port, Random random,
        Action<NodeLink, IReadOnlyList<ulong>> closed, Func<bool> hasWritesInFlight)
    {
        (_settings, _port, _random, _closed) = (settings, port, random, closed);
        var byIsUrl = contacts.ToLookup(NodeLink.IsUrl);
        _endpoints = [.. byIsUrl[true].Select(address => new HttpLink(address))];
        _contacts = [.. byIsUrl[false]];
        NodeLink[] configured = [.. _endpoints, .. _contacts.Select(LaneTo)];
        _cluster = new ClusterChoice([.. configured.Distinct()], settings.ClusterId, settings.Log);
        DataCenters = new DataCenterSelector(settings, configured, hasWritesInFlight);
        UpdateLanes(now: 0);
    }

    public DataCenterSelector DataCenters { get; }

    /// <inheritdoc cref="ClusterChoice.Current"/>
    public Guid? ClusterId => _cluster.Current;

    /// <summary>The lanes, followed by the endpoints. Replaced, never modified, when the set changes.</summary>
    public NodeLink[] All { get; private set; } = [];

    /// <summary>0 until the client has a ring.</summary>
    public long RingEpoch => _owners?.Epoch ?? 0;

    /// <summary>Null until the client has a ring.</summary>
    public ClientOwners? Owners => _owners;

    public IEnumerable<LaneLink> OpenLanes => _lanes.Values.Where(lane => lane.IsOpen);

    public bool IsConnected => All.Any(link => link.IsOpen);

    /// <summary>Why no usable link is open; null if one is, or if a client without endpoints has seen no error.</summary>
    public string? OutageReason => _cluster.Conflict is { } conflict ? conflict
        : IsConnected ? DataCenters.OutageReason
        : _endpoints.Length == 0 ? LaneError
        : string.Join("; ", _endpoints.Take(3).Select(link => link.Error ?? $"{link.Address} has not responded"));

    private string? LaneError => _lanes.Values.Select(lane => lane.Error).FirstOrDefault(error => error is not null);

    /// <summary>True if a lane to the current data center is open.</summary>
    public bool HasOpenLane => OpenLanes.Any(DataCenters.Includes);

    /// <summary>
    /// The first available owner, else any lane, else an endpoint. The link of the previous attempt and silent links are the last choices.
    /// </summary>
    /// <remarks>
    /// A write does not avoid a lagging lane, because another node would forward it to the same owner. Links to other data centers are
    /// never chosen (<see cref="DataCenterSelector"/>).
    /// </remarks>
    public NodeLink? Choose(Token token, NodeLink? previous, long now, bool isRead = false)
    {
        if (_cluster.IsTentative) return null;
        NodeLink? fallback = null, slow = null;
        foreach (var link in _owners is null ? [] : _owners.Of(token))
        {
            if (IsPreferred(link)) return link;
        }

        foreach (var link in _lanes.Values)
        {
            if (IsPreferred(link)) return link;
        }

        // The endpoints lead to the same nodes as the lanes.
        if (slow is not null) return slow;
        for (var step = 0; step < _endpoints.Length; step++)
        {
            var link = _endpoints[((ushort)token.Value + step) % _endpoints.Length];
            if (IsPreferred(link)) return link;
        }

        return slow ?? fallback;

        bool IsPreferred(NodeLink link)
        {
            if (!link.IsOpen || !DataCenters.Allows(link)) return false;
            if (fallback is null || (fallback.IsSilent && !link.IsSilent)) fallback = link;
            if (now < link.AvoidUntil || previous == link || link.IsSilent) return false;
            slow ??= link;
            var isLagging = now < link.LagsUntil && (isRead || link is HttpLink);
            return !isLagging && link.SlowStart.Admits(token, isRead, now);
        }
    }

    /// <summary>True if a hedge may reach another node at once. A single endpoint may be a load balancer.</summary>
    public bool CanHedge(PendingRequest request, long now) =>
        Choose(request.Token, request.Link, now, isRead: true) is { Waiting.Count: 0 } next
        && (request.Link is HttpLink || (next is LaneLink && next != request.Link));

    /// <summary>
    /// Like <see cref="Choose"/>, but prefers any lane to an endpoint, where each watch needs its own connection. Returns null while lanes
    /// are about to open.
    /// </summary>
    public NodeLink? ChooseForWatch(Token token, NodeLink? previous, long now)
    {
        var since = now - LaneWaitMilliseconds;
        var isRingDue = _owners is null && _isRingQueryPending && _ringQueriedAt > since;
        if (isRingDue || _ownerLinks.Any(lane => lane.IsConnectingSince(since))) return null;
        var link = Choose(token, previous, now);
        return link is HttpLink ? OpenLanes.FirstOrDefault(DataCenters.Allows) ?? link : link;
    }

    /// <summary>
    /// True if a request should fail without waiting for its deadline: the outage has already lasted longer than the request's timeout,
    /// and no endpoint has come back since the request arrived. A shorter outage therefore fails no request.
    /// </summary>
    public bool IsKnownDown(PendingRequest request, long now) => _endpoints.Length > 0
        && now - _disconnectedAt >= (request.FailsFast ? 0 : request.Deadline - request.TakenAt)
        && _endpoints.All(link => link.IsStillDown(request.TakenAt, now));

    /// <summary>Closes silent and unneeded links, reconnects, and refreshes addresses.</summary>
    public void Tick(long now, bool hasWaitingRequests)
    {
        var silentSince = now - (long)_settings.SilenceLimit.TotalMilliseconds;
        var hasOpenEndpoint = _endpoints.Any(link => link.IsOpen);
        foreach (var lane in _lanes.Values)
        {
            // A contact that owns nothing, or is another address of an owner.
            var isSpare = !_ownerLinks.Contains(lane) && IsReplacedBy(_ownerLinks, lane);
            if (lane.IsOpen && lane.IsSilentSince(silentSince)) CloseSilent(lane, now);
            if (lane.IsOpen && isSpare && lane.RequestsInFlight == 0) Close(lane, now);
            if (!isSpare && lane.IsReconnectDue(now, hasOpenEndpoint)) Connect(lane, now);
        }

        foreach (var link in _endpoints)
        {
            if (link is { IsOpen: true, IsBusy: true } && link.LastReceivedAt < silentSince) Close(link);
            if (IsReplacedBy(_lanes.Values, link)) continue;
            if (link.TryBeginProbe(now, isUrgent: hasWaitingRequests && !hasOpenEndpoint)) _port.Probe(link);
        }

        _disconnectedAt = IsConnected ? null : _disconnectedAt ?? now;
        ConfirmCluster(now);
        RefreshAddresses(now);
        DataCenters.Tick(now);
    }

    public void Probed(HttpLink link, EndpointInfo info, long now)
    {
        if (!Accepts(link, info.ClusterId, info.IsDevelopment, now))
        {
            link.ProbeFailed(_cluster.Mismatch(link, info.ClusterId));
        }
        else
        {
            link.ProbeSucceeded(now);
            link.HasMajorityWrites = info.HasMajorityWrites;
            link.DataCenter = info.DataCenter;
            _allowsDirectConnections = info.AllowsDirectConnections;
            if (!_allowsDirectConnections) _owners = null;
            QueryRing(link, now);
        }

        UpdateLanes(now);
        ConfirmCluster(now);
    }

    public void ProbeFailed(HttpLink link, string reason, long now)
    {
        if (link.Error != reason) ClientLog.EndpointUnreachable(_settings.Log, link.Address, reason);
        link.ProbeFailed(reason);
        UpdateLanes(now);
        _cluster.Unreachable(link, now);
        ConfirmCluster(now);
    }

    /// <summary>Closes an endpoint that has responded for another cluster, so that it is probed again.</summary>
    public void ReachedOtherCluster(HttpLink link) => Close(link);

    public void BatchEnded(HttpLink link, IReadOnlyList<LaneItem> batch, BatchResult result, long now)
    {
        if (result is BatchResult.Failed failed && link.Error != failed.Reason)
            ClientLog.EndpointUnreachable(_settings.Log, link.Address, failed.Reason);
        link.EndBatch(batch, result);
        if (link.IsDown || result is BatchResult.Failed { IsFromOtherCluster: true }) Close(link);
        if (result is BatchResult.Completed completed && completed.RingEpoch > RingEpoch) QueryRing(link, now);
    }

    public void Welcomed(LaneWelcome welcome, LaneConnection? connection, long now)
    {
        if (LaneOf(welcome.Session) is { IsOpen: false } lane)
        {
            var node = welcome.Self;
            var credentials = _settings.Credentials;
            lane.Error = RefusalOf(lane, welcome, hasPassword: credentials is not null, now);
            if (lane.Error is null)
            {
                lane.Open(now, connection);
                lane.MayIdle = node.Features.Contains(NodeFeature.IdleClientLanes);
                if (welcome.DataCenter.Length > 0) lane.DataCenter = welcome.DataCenter;
                DataCenters.Update(All, _owners, now);
                if (credentials is not null) _port.Send(lane, HelloOf(lane) with { Credentials = credentials.Pair });
                if (_owners is null || node.RingEpoch > RingEpoch) QueryRing(lane, now);
                ConfirmCluster(now);
                return;
            }
        }

        connection?.Dispose();
    }

    /// <summary>A connection attempt has failed, or the node no longer knows the session.</summary>
    public void Refused(LaneRefused refused, long now)
    {
        if (LaneOf(refused.Session) is not { } lane) return;
        if (lane.Error is null) ClientLog.LaneUnreachable(_settings.Log, lane.Address, refused.Reason);
        lane.Error = refused.Reason;
        _cluster.Unreachable(lane, now);
        if (lane.IsOpen) Close(lane, now);
    }

    public void Disconnected(LaneConnection connection, long now)
    {
        if (_lanes.Values.FirstOrDefault(lane => lane.Connection == connection) is { } lost) Close(lost, now);
    }

    public LaneLink? LaneOf(ulong session)
    {
        foreach (var lane in _lanes.Values)
        {
            if (lane.Session == session && session != 0) return lane;
        }

        return null;
    }

    /// <summary>A node has reported a newer ring. An outdated one is safe, so an idle client limits its downloads.</summary>
    public void OnNewerRing(NodeLink link, bool isIdle, long now)
    {
        if (!isIdle || now >= _idleDownloadAt) QueryRing(link, now);
    }

    public void QueryRing(NodeLink link, long now)
    {
        if (!_allowsDirectConnections || (_isRingQueryPending && now - _ringQueriedAt < RingQueryMilliseconds)) return;
        // The response to a batch could arrive after the client has chosen another cluster.
        if (_cluster.IsTentative && link is HttpLink) return;
        var query = new ClientRingQuery { KnownEpoch = RingEpoch, Unreachable = [.. _owners?.Unreachable ?? []] };
        if (link.TryEnqueue(RingQueryNumber, ProtocolCodec.KindOf(query), ProtocolCodec.Encode(query), now + RingQueryMilliseconds, now))
            (_isRingQueryPending, _ringQueriedAt) = (true, now);
    }

    /// <summary>Accepts a ring of the current epoch too, because lane ports change without a new epoch.</summary>
    public void RingReceived(ClientReply reply, long now, int bytes = 0)
    {
        if (!_allowsDirectConnections || reply is not ClientRing ring || ring.Epoch < RingEpoch) return;
        if (!ring.HasOnlyLanePorts)
        {
            _idleDownloadAt = now + (bytes * 1000L / IdleDownloadBytesPerSecond);
            if (ring.Epoch > RingEpoch) _refreshes = 0;
            UseRing(ring, now);
        }
        else if (ring.Epoch == _owners?.Epoch)
        {
            _isRingQueryPending = false;
            if (!ring.Members.IsEmpty) UseRing(_owners.Ring.WithLanePortsOf(ring), now);
        }
    }

    public void CloseAll(long now)
    {
        foreach (var lane in _lanes.Values) lane.Close(now);
    }

    private void UseRing(ClientRing ring, long now)
    {
        try
        {
            _owners = new ClientOwners(ring, LaneToMember);
        }
        catch (ArgumentException)
        {
            // Keep the current ring if the new one is inconsistent. Any node forwards requests for keys that it does not own.
            return;
        }

        _isRingQueryPending = false;
        UpdateLanes(now);
        foreach (var lane in _ownerLinks.Where(lane => lane.IsReconnectDue(now, isOptional: true))) Connect(lane, now);
        ConfirmCluster(now);
    }

    /// <summary>An owner that cannot be reached may have restarted on another port, which the other nodes know.</summary>
    private void RefreshAddresses(long now)
    {
        if (_endpoints.Length == 0 && _owners is { IsPartial: false }) return;
        var isIncomplete = _owners is not { IsPartial: false } || _ownerLinks.Any(link => !link.IsOpen);
        var interval = _owners is null ? RingQueryMilliseconds : RefreshBackoff.Milliseconds(_refreshes);
        if (!isIncomplete || now - _ringQueriedAt <= interval) return;

        // A random node, so that the clients share the load, and a node that lacks the address does not block the refresh.
        if (OpenLanes.ToList() is { Count: > 0 } lanes)
        {
            _refreshes++;
            QueryRing(lanes[_random.Next(lanes.Count)], now);
        }
        else if (now - _ringQueriedAt > HttpRingRefreshMilliseconds && Array.Find(_endpoints, link => link.IsOpen) is { } endpoint)
        {
            QueryRing(endpoint, now);
        }
    }

    /// <summary>Why a lane must not open to the node that has welcomed it; null if it may.</summary>
    private string? RefusalOf(LaneLink lane, LaneWelcome welcome, bool hasPassword, long now)
    {
        var node = welcome.Self;
        if (ClusterVersions.Of(node.Features) < ClusterVersions.Minimum)
        {
            _cluster.Unreachable(lane, now);
            return NodeLink.UnsupportedRelease(lane.Address);
        }

        if (node.RingEpoch == 0)
        {
            _cluster.Unreachable(lane, now);
            return $"{lane.Address} is not a member of a cluster yet";
        }

        if (!Accepts(lane, node.ClusterId, welcome.IsDevelopment, now) && ClusterId is not null)
            return _cluster.Mismatch(lane, node.ClusterId);
        return hasPassword && ClusterId is null
            ? $"{lane.Address} is not known to belong to this cluster, so it was not sent the password"
            : null;
    }

    /// <summary>Records the cluster that an address has reported. Returns true if it is the client's.</summary>
    private bool Accepts(NodeLink link, Guid clusterId, bool isDevelopment, long now)
    {
        var before = ClusterId;
        _cluster.Reported(link, clusterId, isDevelopment, IsConnected ? null : _disconnectedAt, now);
        if (ClusterId != before) ForgetCluster(now);
        return ClusterId == clusterId;
    }

    private void ConfirmCluster(long now)
    {
        if (!_cluster.IsTentative) return;
        var before = ClusterId;
        _cluster.Confirm(link => link is LaneLink lane && _ownerLinks.Contains(lane), now);
        if (ClusterId != before) ForgetCluster(now);
        if (!_cluster.IsTentative && _owners is null && Array.Find(_endpoints, link => link.IsOpen) is { } open) QueryRing(open, now);
    }

    /// <summary>Discards the ring and the links of the previous cluster.</summary>
    private void ForgetCluster(long now)
    {
        (_owners, _isRingQueryPending) = (null, false);
        DataCenters.Reset();
        foreach (var lane in _lanes.Values.Where(lane => lane.IsOpen)) Close(lane, now);
        foreach (var link in _endpoints) Close(link);
        UpdateLanes(now);
    }

    private void UpdateLanes(long now)
    {
        _ownerLinks = [.. _owners?.Links ?? []];
        var wanted = _contacts.Select(LaneTo).Concat(_ownerLinks).ToHashSet();
        foreach (var lane in _lanes.Values.Where(lane => !wanted.Contains(lane)).ToList())
        {
            if (lane.IsOpen) Close(lane, now);
            _lanes.Remove(lane.Address);
        }

        All = [.. _lanes.Values, .. _endpoints];
        DataCenters.Update(All, _owners, now);
    }

    private LaneLink? LaneToMember(ClientRingMember member)
    {
        if (_port.AddressOf(member) is not { } address) return null;
        var lane = LaneTo(address);
        lane.DataCenter = member.DataCenter;
        return lane;
    }

    private void Connect(LaneLink lane, long now)
    {
        lane.BeginConnect((ulong)_random.NextInt64(1, long.MaxValue), now);
        _port.Hello(lane.Address, HelloOf(lane));
    }

    /// <summary>A contact may lead the client to another cluster, so its hello names only a configured one.</summary>
    private LaneHello HelloOf(LaneLink lane) => new(ExpectedAt(lane) ?? Guid.Empty, default, "client", lane.Session, 0, 0)
    {
        Features = ClusterVersions.ClientHello,
    };

    private Guid? ExpectedAt(LaneLink lane) => _cluster.IsConfigured(lane) ? _settings.ClusterId : ClusterId;

    /// <summary>The node's rack or data center may have failed with it, which idle lanes would not notice for a long time.</summary>
    private void CloseSilent(LaneLink lane, long now)
    {
        Close(lane, now);
        foreach (var neighbor in OpenLanes.Where(open => AreNeighbors(lane, open))) neighbor.Wake(now);
    }

    private void Close(LaneLink lane, long now)
    {
        _refreshes = 0;
        _closed(lane, lane.Close(now));
        // The endpoints were idle while lanes carried the requests, so their health is unknown.
        foreach (var link in _endpoints.Where(link => AreNeighbors(lane, link) && !IsReplacedBy(_lanes.Values, link))) Close(link);
    }

    /// <summary>True if a configured address is not needed, because one of these lanes is open in its data center.</summary>
    private bool IsReplacedBy(IEnumerable<LaneLink> lanes, NodeLink link) => lanes.Any(lane => lane.IsOpen && AreNeighbors(lane, link));

    private bool AreNeighbors(NodeLink one, NodeLink other) => !DataCenters.IsActive || one.DataCenter == other.DataCenter;

    private void Close(HttpLink link)
    {
        link.Close();
        _closed(link, []);
    }

    private LaneLink LaneTo(string address)
    {
        if (!_lanes.TryGetValue(address, out var lane)) _lanes.Add(address, lane = new LaneLink(address, _settings.Lane));
        return lane;
    }
}
